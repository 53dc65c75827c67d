# The jobs in the README's picture. TestScreenshotsOfUp replaces FOLDER.
defaults:
  timeout: 1m
  overlap: skip
jobs:
  # It succeeds 25 times, and then fails.
  - name: etl/partners
    schedule: "*/6 * * * * *"
    seconds: true
    labels: {team: data}
    command: |
      echo >> 'FOLDER/runs'
      sleep 1
      [ "$(wc -l < 'FOLDER/runs')" -le 25 ] || { echo "connection refused" >&2; exit 7; }
  # Its runs take longer than its period, so they queue up.
  - {name: ml/train, schedule: "*/10 * * * * *", seconds: true, overlap: queue, cluster: cluster-b, labels: {team: data}, command: sleep 18}
  - {name: crm/sync, schedule: "*/30 * * * * *", seconds: true, labels: {team: shop}, command: sleep 25}
  - {name: mail/outbox, schedule: "* * * * *", labels: {team: shop}, command: sleep 2}
  - {name: backup/postgres, schedule: "*/10 * * * *", labels: {team: ops}, command: sleep 5}
  - {name: search/reindex, schedule: "*/15 * * * *", labels: {team: shop}, command: sleep 5}
  - {name: billing/invoices, schedule: "5 * * * *", cluster: cluster-b, labels: {team: shop}, command: sleep 5}
  - {name: dwh/load-orders, schedule: "30 * * * *", cluster: cluster-b, labels: {team: data}, command: sleep 5}
  - {name: certs/renew, schedule: "0 4 * * *", labels: {team: ops}, command: sleep 1}
