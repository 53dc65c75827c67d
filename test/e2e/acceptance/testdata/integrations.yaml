# The test replaces the words between percent signs.
defaults: {cluster: cluster-a}
jobs:
  - name: expire
    timers: {}
    params: {why: {default: 'not "paid" & late'}}
    http:
      url: "%SHOP%/orders/{timer_key}/expire?why={params.why}"
      body: {why: "{params.why}"}
      placeholders: true
      client_cert: {secret: cert}
      oauth: {token_url: "%PROVIDER%/oauth/token", client_id: sid1, client_secret: {secret: client}, scopes: [openid]}
    notify: {when: succeeded, to: shop}
  - name: checked
    http: {url: "%SHOP%/health", method: GET, forbid_body: GET /health}
  - name: count
    command: echo rows=42 >>"$BELFRY_OUTPUT"
    outputs: [rows]
    schedule: "@every 5s"
  - name: announce
    needs: count
    kafka: {topic: orders, placeholders: true, key: "{job}", value: {rows: "{needs.count.rows}"}}
  - &talk
    name: talk
    command: echo "the secret is $WORD"; printf '{"msg":"forged"}' >&2
    env: {WORD: {secret: client}}
  - <<: *talk
    name: talk-kept
    on_worker_exit: keep
  - name: report
    command: test "$BELFRY_ATTEMPT" = 2 && "%PYTHON%" "%SCRIPT%"
    env: {OTEL_EXPORTER_OTLP_ENDPOINT: "%COLLECTOR%"}
    retries: 1
    retry_backoff: {initial: 1s}
