tolerations: [{key: dedicated, value: cron, effect: NoSchedule}]
nodeSelector: {kubernetes.io/os: linux}
