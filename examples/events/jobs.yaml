jobs:
  - name: ship
    timers: {}
    params:
      partition: {required: true}
      offset: {required: true}
    command: echo "shipping the order at $BELFRY_PARAM_PARTITION/$BELFRY_PARAM_OFFSET"
