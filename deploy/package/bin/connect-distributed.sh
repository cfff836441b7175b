#!/bin/sh
# Starts a worker of Apache Kafka's Connect. kafka-run-class.sh says where its jars come from.
run=$(dirname "$(readlink -f "$0")")/kafka-run-class.sh daemon=
usage='usage: connect-distributed.sh [-daemon] WORKER.properties

example: connect-distributed.sh config/connect-distributed.properties'
case ${1:-} in
  '') echo "$usage" >&2 && exit 1 ;;
  -h | --help) echo "$usage" && exit ;;
  --version) exec "$run" --version ;;
  -daemon) daemon=-daemon && shift ;;
esac
exec "$run" $daemon -name connectDistributed org.apache.kafka.connect.cli.ConnectDistributed "$@"
