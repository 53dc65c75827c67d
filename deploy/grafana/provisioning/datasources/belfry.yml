apiVersion: 1
datasources:
  - name: Prometheus
    uid: belfry-prometheus # the panels use this ID
    type: prometheus
    access: proxy
    url: $PROMETHEUS_URL # a variable in Grafana's environment, such as http://localhost:9090
    jsonData: {timeInterval: 5s}
