#!/usr/bin/env bash
# create-topics.sh creates the topics of examples/pingpong in the Kafka that
# deploy-kafka.sh has installed. It does not change existing topics.
#
#   -n NAMESPACE   of that Kafka: kafka
#   --dry-run      show what would be done
#
# With one of these options, or where kubectl knows no cluster, it creates the topics of
# Belfry on any Kafka instead, with belfry from this tree or from PATH. (deploy-belfry.sh
# creates its own.)
#
#   -k BROKERS     localhost:9092
#   -c CLUSTERS    cluster-a,cluster-b
#   -r REPLICAS    3
#   -p PARTITIONS  of each queue: 12
#   -s SHARDS      8; only a move to other topics changes it
set -euo pipefail

# shellcheck source=../tools/script-functions
source "$(dirname "$0")/../tools/script-functions"

brokers=localhost:9092
clusters=cluster-a,cluster-b
replicas=3
partitions=12
shards=8
namespace=
of_belfry=0
while [ $# -gt 0 ]; do
  [[ $1 != -[kcrps] ]] || of_belfry=1
  case $1 in
  -h | --help)
    usage
    exit 0
    ;;
  --dry-run) dry=1 ;;
  -n)
    [ $# -ge 2 ] || fail "$1 needs a value" 2
    namespace=$2
    shift
    ;;
  -k)
    [ $# -ge 2 ] || fail "$1 needs a value" 2
    set_brokers "$2"
    shift
    ;;
  -c)
    [ $# -ge 2 ] || fail "$1 needs a value" 2
    clusters=$2
    shift
    ;;
  -r)
    [ $# -ge 2 ] || fail "$1 needs a value" 2
    replicas=$2
    shift
    ;;
  -p)
    [ $# -ge 2 ] || fail "$1 needs a value" 2
    partitions=$2
    shift
    ;;
  -s)
    [ $# -ge 2 ] || fail "$1 needs a value" 2
    shards=$2
    shift
    ;;
  *) fail "unknown argument $1; --help shows what there is" 2 ;;
  esac
  shift
done
cd "$(dirname "$0")/.."

if [ "$of_belfry" = 1 ]; then
  [ -z "$namespace" ] || fail "-n is for the topics of ping-pong, and the other options are for those of Belfry" 2
elif [ "$dry" = 1 ] || [ -n "$namespace" ] || kubectl config current-context >/dev/null 2>&1; then
  need kubectl "https://kubernetes.io/docs/tasks/tools"
  reach
  kubectl=(kubectl --namespace "${namespace:=kafka}")
  run "${kubectl[@]}" rollout status statefulset/kafka --timeout 5m ||
    fail "no Kafka is ready in the namespace $namespace: run deploy-kafka.sh first, or name another with -n or -k"
  # The brokers' names only resolve in the cluster. Their settings give the replicas.
  for topic in requested succeeded failed; do
    run "${kubectl[@]}" exec statefulset/kafka -- kafka-topics --bootstrap-server localhost:9092 \
      --create --if-not-exists --topic "dev.pingpong.$topic" --partitions 6
  done
  exit 0
else
  echo "create-topics: kubectl knows no cluster, so these are the topics of Belfry on $brokers" >&2
fi

belfry=bin/belfry
[ -x "$belfry" ] || belfry=belfry
need "$belfry" "make build makes bin/belfry"
run "$belfry" topics create --brokers "$brokers" --clusters "$clusters" --replication "$replicas" --partitions "$partitions" \
  --shards "$shards" --wait 1m --place-lanes
