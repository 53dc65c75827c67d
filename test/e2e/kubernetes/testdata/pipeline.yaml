# The chart of examples/pipeline with one executor, and with JVMs that start cheaply.
postgres: {image: "ghcr.io/belfry-cron/postgres:dev"}
spark:
  conf:
    spark.executor.instances: 1
    spark.driver.extraJavaOptions: -XX:TieredStopAtLevel=1 -XX:+UseSerialGC
    spark.executor.extraJavaOptions: -XX:TieredStopAtLevel=1 -XX:+UseSerialGC
