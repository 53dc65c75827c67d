jobs:
  - name: chain/extract
    schedule: "0 0 1 1 *"
    labels: {team: chain}
    params: {region: {type: choice, options: [eu, us], default: eu}}
    outputs: [rows]
    command: 'env; echo rows=1 >>"$BELFRY_OUTPUT"; test "$BELFRY_PARAM_REGION" = eu'
  - {name: chain/load, needs: [chain/extract], command: env}
  - {name: chain/message, kafka: {topic: loads, key: k, value: v, headers: {a: b}}}
