# All images of Belfry. Each is a target:
#
#   scheduler, server   a static binary and nothing else, not even a shell; that of
#                       schedulers has no other role (cmd/belfry-scheduler)
#   worker              Debian's shell and tools for the commands of jobs; Belfry's keeper
#                       cleans up their processes, so no other init is needed
#   up                  all roles and the embedded broker in one container, with curl
#   worker-spark        a worker with Spark, and Spark's own pods, for examples/pipeline
#   pipeline-web        the page of that example
#   postgres            Debian's PostgreSQL, where the official image cannot be had
#   pingpong            the example service
#   kafka               a broker (KRaft) with the kafka-* commands, the JMX exporter and bash
#   kafka-zookeeper     Kafka 3.9, as a broker or as a ZooKeeper
#   jmx-exporter        exposes a broker's metrics to Prometheus
#
# `make images` builds them with BuildKit, and takes Go, Maven and Debian from other
# images. With BINARIES=host and JARS=host-jars, it takes the programs and jars from
# bin/image instead (see tools/images-local).
#
# Files of the clone are copied with --chmod, because a clone that was made with umask 027 or 077
# hides them from the images' users. That mode also applies to the folders that COPY creates.
ARG GO_IMAGE=golang:1.27-trixie
ARG MAVEN_IMAGE=maven:3.10-eclipse-temurin-25
ARG BASE_IMAGE=debian:trixie-slim
ARG JAVA_IMAGE=eclipse-temurin:25-jre-noble
# Spark 4.3 supports Python up to 3.14. PYTHON_SITE is where the Python of worker-spark looks for packages.
ARG PYTHON_IMAGE=python:3.14-slim-trixie
ARG PYTHON_SITE=/usr/local/lib/python3.14/site-packages
ARG SPARK_BASE=worker-java
ARG POSTGRES_BASE=postgres:17-trixie
ARG BINARIES=build
ARG JARS=jars
ARG PACKAGES=packages

FROM --platform=$BUILDPLATFORM ${GO_IMAGE} AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN --mount=type=cache,target=/go/pkg/mod go mod download
COPY cmd cmd
COPY docs docs
COPY internal internal
COPY examples/pingpong examples/pingpong
ARG TARGETOS TARGETARCH VERSION=dev
ENV CGO_ENABLED=0 GOOS=$TARGETOS GOARCH=$TARGETARCH \
    GOFLAGS="-trimpath -buildvcs=false '-ldflags=-s -w -X=github.com/belfry-cron/belfry/internal/cli/cmdutil.version=${VERSION}'"
RUN --mount=type=cache,target=/go/pkg/mod --mount=type=cache,target=/root/.cache/go-build \
    mkdir -p /out/data /out/root && mkdir -m 1777 /out/root/tmp && mkdir -m 700 /out/root/tmp/belfry-65532 \
 && cp /etc/ssl/certs/ca-certificates.crt /out/ \
 && go build -o /out/ ./cmd/belfry ./cmd/belfry-scheduler ./examples/pingpong

FROM scratch AS host
COPY bin/image /out

FROM ${BINARIES} AS binaries

FROM scratch AS small
ARG REVISION=unknown VERSION=dev
LABEL org.opencontainers.image.source=https://github.com/belfry-cron/belfry \
      org.opencontainers.image.licenses=Apache-2.0 \
      org.opencontainers.image.revision=$REVISION \
      org.opencontainers.image.version=$VERSION
COPY --from=binaries /out/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
# A tmpfs on /tmp takes the mode of this /tmp, and a volume for crash records the owner
# of /tmp/belfry-65532.
COPY --from=binaries --chown=65532:65532 /out/root /
USER 65532:65532

FROM small AS role
ENV BELFRY_METRICS_ADDR=:9393
EXPOSE 9393
HEALTHCHECK --interval=5s --timeout=4s --start-period=30s --retries=3 CMD ["/usr/bin/belfry", "health"]

FROM role AS scheduler
LABEL org.opencontainers.image.title="Belfry scheduler"
COPY --from=binaries /out/belfry-scheduler /usr/bin/belfry
# The image has no home folder. In the chart, /tmp is a volume that outlasts a restart of the container.
ENV XDG_STATE_HOME=/tmp/state
ENTRYPOINT ["/usr/bin/belfry", "scheduler"]

FROM role AS server
LABEL org.opencontainers.image.title="Belfry server"
COPY --from=binaries /out/belfry /usr/bin/belfry
COPY --from=binaries --chown=65532:65532 /out/data /var/lib/belfry
ENV BELFRY_DATA=/var/lib/belfry BELFRY_HTTP=:8080
EXPOSE 8080
VOLUME /var/lib/belfry
ENTRYPOINT ["/usr/bin/belfry", "server"]

FROM ${BASE_IMAGE} AS shell
RUN groupadd --gid 65532 belfry && useradd --uid 65532 --gid 65532 --create-home belfry \
 && install -d -o belfry -g belfry -m 700 /tmp/belfry-65532

FROM shell AS worker
ARG REVISION=unknown VERSION=dev
LABEL org.opencontainers.image.title="Belfry worker" \
      org.opencontainers.image.source=https://github.com/belfry-cron/belfry \
      org.opencontainers.image.licenses=Apache-2.0 \
      org.opencontainers.image.revision=$REVISION \
      org.opencontainers.image.version=$VERSION
COPY --from=binaries /out/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=binaries /out/belfry /usr/bin/belfry
ENV BELFRY_METRICS_ADDR=:9393
USER 65532:65532
WORKDIR /home/belfry
EXPOSE 9393
HEALTHCHECK --interval=5s --timeout=4s --start-period=30s --retries=3 CMD ["/usr/bin/belfry", "health"]
ENTRYPOINT ["/usr/bin/belfry", "worker"]

FROM shell AS up
# Every user may write to the volume, so that the container can run as the owner of a mounted folder.
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates curl tzdata \
 && rm -rf /var/lib/apt/lists/* \
 && install -d /etc/belfry/jobs && install -d -m 1777 /var/lib/belfry
ARG REVISION=unknown VERSION=dev
LABEL org.opencontainers.image.title="Belfry in one container" \
      org.opencontainers.image.source=https://github.com/belfry-cron/belfry \
      org.opencontainers.image.licenses=Apache-2.0 \
      org.opencontainers.image.revision=$REVISION \
      org.opencontainers.image.version=$VERSION
COPY --from=binaries /out/belfry /usr/bin/belfry
# Without a public URL, login URLs would name the container's ID.
# The drain is short because `docker stop` kills after 10 s.
ENV BELFRY_JOBS=/etc/belfry/jobs BELFRY_DIR=/var/lib/belfry/data XDG_STATE_HOME=/var/lib/belfry/state \
    BELFRY_HTTP=:8080 BELFRY_HTTP_PLAIN=true BELFRY_PUBLIC_URL=http://localhost:8080 \
    BELFRY_METRICS_ADDR=:9393 BELFRY_LOG_FORMAT=text BELFRY_DRAIN=3s HOME=/tmp
USER 65532:65532
# Commands start here. Beside the data folder, a job's "rm -r data" would destroy it.
WORKDIR /tmp
VOLUME /var/lib/belfry
EXPOSE 8080 9393
HEALTHCHECK --interval=5s --timeout=4s --start-period=2m --retries=3 CMD ["/usr/bin/belfry", "health"]
ENTRYPOINT ["/usr/bin/belfry", "up"]

FROM small AS pingpong
LABEL org.opencontainers.image.title="Ping-pong"
COPY --from=binaries /out/pingpong /usr/bin/pingpong
EXPOSE 9105
HEALTHCHECK --interval=5s --timeout=4s --start-period=60s --retries=3 CMD ["/usr/bin/pingpong", "-health", "localhost:9105"]
ENTRYPOINT ["/usr/bin/pingpong", "-http", ":9105"]

FROM --platform=$BUILDPLATFORM ${MAVEN_IMAGE} AS jars
COPY test/harness/kafka/pom.xml /src/kafka/
COPY test/harness/kafka/pom-zookeeper.xml /src/kafka-zookeeper/pom.xml
COPY deploy/jmx/pom.xml /src/jmx/
COPY examples/pipeline/pom.xml /src/pipeline/
RUN --mount=type=cache,target=/root/.m2 for name in kafka kafka-zookeeper jmx pipeline; do \
      mvn -q -B -f /src/$name/pom.xml dependency:copy-dependencies -DoutputDirectory=/out/$name || exit 1; done

FROM scratch AS host-jars
COPY bin/image/jars /out

FROM ${JARS} AS kafka-jars

FROM ${JAVA_IMAGE} AS java
ARG REVISION=unknown VERSION=dev
LABEL org.opencontainers.image.source=https://github.com/belfry-cron/belfry \
      org.opencontainers.image.licenses=Apache-2.0 \
      org.opencontainers.image.revision=$REVISION \
      org.opencontainers.image.version=$VERSION
COPY --chmod=755 deploy/docker/kafka /opt/kafka/bin
RUN groupadd --gid 65533 kafka && useradd --uid 65533 --gid 65533 --no-create-home kafka \
 && mkdir -p /var/lib/kafka /etc/kafka && chown kafka:kafka /var/lib/kafka /etc/kafka
USER 65533:65533

FROM java AS kafka
LABEL org.opencontainers.image.title="Kafka for Belfry"
COPY --from=kafka-jars /out/kafka /opt/kafka/libs
COPY --from=kafka-jars /out/jmx/jmx_prometheus_javaagent-*.jar /opt/jmx/agent.jar
COPY --chmod=755 deploy/jmx/kafka.yml /opt/jmx/
USER root
RUN for name in topics console-producer console-consumer consumer-groups configs broker-api-versions metadata-quorum storage; do \
      ln -s /opt/kafka/bin/command "/bin/kafka-$name"; done
USER 65533:65533
EXPOSE 9092
VOLUME /var/lib/kafka
# Compose gives up on what depends on an unhealthy broker, and a busy machine starts slowly.
HEALTHCHECK --interval=5s --timeout=10s --start-period=5m --retries=6 CMD ["/opt/kafka/bin/healthy"]
ENTRYPOINT ["/opt/kafka/bin/start"]

FROM kafka AS kafka-zookeeper
LABEL org.opencontainers.image.title="Kafka 3.9 and ZooKeeper for Belfry"
USER root
RUN rm -r /opt/kafka/libs
COPY --from=kafka-jars /out/kafka-zookeeper /opt/kafka/libs
USER 65533:65533

FROM java AS jmx-exporter
LABEL org.opencontainers.image.title="Kafka's figures for Prometheus"
COPY --from=kafka-jars /out/jmx /opt/jmx
COPY --chmod=755 deploy/jmx/kafka.yml /opt/jmx/
EXPOSE 9404
HEALTHCHECK --interval=5s --timeout=5s --start-period=60s CMD ["/opt/kafka/bin/healthy", "9404"]
ENTRYPOINT ["/opt/kafka/bin/start-exporter"]

# This is the stage worker on the image of Python, because Debian's own Python is older.
FROM ${PYTHON_IMAGE} AS worker-java
RUN apt-get update && apt-get install -y --no-install-recommends openjdk-25-jre-headless \
 && rm -rf /var/lib/apt/lists/* \
 && groupadd --gid 65532 belfry && useradd --uid 65532 --gid 65532 --create-home belfry \
 && install -d -o belfry -g belfry -m 700 /tmp/belfry-65532
ARG REVISION=unknown VERSION=dev
LABEL org.opencontainers.image.source=https://github.com/belfry-cron/belfry \
      org.opencontainers.image.licenses=Apache-2.0 \
      org.opencontainers.image.revision=$REVISION \
      org.opencontainers.image.version=$VERSION
COPY --from=binaries /out/belfry /usr/bin/belfry
ENV BELFRY_METRICS_ADDR=:9393
USER 65532:65532
WORKDIR /home/belfry
EXPOSE 9393
HEALTHCHECK --interval=5s --timeout=4s --start-period=30s --retries=3 CMD ["/usr/bin/belfry", "health"]
ENTRYPOINT ["/usr/bin/belfry", "worker"]

FROM ${PYTHON_IMAGE} AS packages
COPY examples/pipeline/requirements*.txt /src/
RUN pip install --no-cache-dir --no-compile --target /out/spark -r /src/requirements.txt \
 && pip install --no-cache-dir --no-compile --target /out/web -r /src/requirements-web.txt

FROM scratch AS host-packages
COPY bin/image/python /out

FROM ${PACKAGES} AS python-packages

FROM ${SPARK_BASE} AS worker-spark
LABEL org.opencontainers.image.title="Belfry worker with Spark"
ARG PYTHON_SITE
COPY --from=python-packages /out/spark $PYTHON_SITE
COPY --from=kafka-jars /out/pipeline /opt/pipeline/jars
COPY --chmod=755 examples/pipeline/*.py examples/pipeline/regions.csv examples/pipeline/spark-executor /opt/pipeline/

FROM ${PYTHON_IMAGE} AS pipeline-web
LABEL org.opencontainers.image.title="The page of the example pipeline"
COPY --from=python-packages /out/web /opt/python
COPY --chmod=755 examples/pipeline/settings.py examples/pipeline/web.py /opt/pipeline/
ENV PYTHONPATH=/opt/python PYTHONDONTWRITEBYTECODE=1
USER 65532:65532
WORKDIR /opt/pipeline
EXPOSE 5000
ENTRYPOINT ["python3", "-m", "waitress", "--port", "5000", "web:app"]

FROM ${POSTGRES_BASE} AS postgres
COPY --chmod=755 deploy/docker/postgres /usr/local/bin/postgres-start
RUN groupmod --gid 999 postgres && usermod --uid 999 postgres \
 && install -d -o postgres -g postgres /var/run/postgresql /var/lib/postgresql/data
USER 999:999
ENTRYPOINT ["/usr/local/bin/postgres-start"]
