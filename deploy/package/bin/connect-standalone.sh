#!/bin/sh
# Starts a worker of Apache Kafka's Connect. kafka-run-class.sh says where its jars come from.
run=$(dirname "$(readlink -f "$0")")/kafka-run-class.sh daemon=
usage='usage: connect-standalone.sh [-daemon] WORKER.properties [CONNECTOR.properties]...

example: connect-standalone.sh config/connect-standalone.properties config/connect-file-source.properties'
case ${1:-} in
  '') echo "$usage" >&2 && exit 1 ;;
  -h | --help) echo "$usage" && exit ;;
  --version) exec "$run" --version ;;
  -daemon) daemon=-daemon && shift ;;
esac
exec "$run" $daemon -name connectStandalone org.apache.kafka.connect.cli.ConnectStandalone "$@"
