# Sourced by the `run` of a binding of librdkafka.
here=$(cd "$(dirname "$0")" && pwd)
built=$here/../../../../build/compat
BINDING=$here NODE_PATH=$built/${here##*/}/node_modules PYTHONDONTWRITEBYTECODE=1 \
  exec "$built/confluent-kafka/bin/python" "$here/../python/driver.py" binding_adapter "$@"
