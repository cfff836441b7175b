#!/usr/bin/env bash
# The files of deploy/compose, from the host and from another container.
. "$(dirname "$0")/engine.sh"

compose() { docker compose -p example -f "$root/deploy/compose/$example.yaml" "$@"; }
beside() { docker run --rm --network example_default skiff "$@"; }
survives_down() { compose down && compose up --wait && await 60 has_records localhost:9092; }

for example in one-node three-nodes; do
  must "$example: starts" compose up --wait --wait-timeout 120
  check "$example: the host writes" produce localhost:9092
  check "$example: registers a schema" await 60 shows '"id":1' curl -sS -H 'Content-Type: application/json' -d '{"schema": "\"int\""}' \
    localhost:8081/subjects/a/versions
  check "$example: and sees the records in the dashboard" shows 'record 100' curl -fsS localhost:9644/topics/kept/records
  check "$example: a container passes skiff verify" beside skiff verify --bootstrap-server kafka:19092 --duration 2s
  check "$example: reads the schema" shows int beside wget -qO- http://kafka:8081/schemas/ids/1
  check "$example: and the dashboard" shows '<title>' beside wget -qO- http://kafka:9644/
  check "$example: new containers have the records" survives_down
  if [[ $example == three-nodes ]]; then
    check "$example: is healthy" await 60 beside skiff health --bootstrap-server kafka:19092
    compose stop kafka1 2>/dev/null
    check "$example: two nodes have them" has_records localhost:9093
    check "$example: and take more" produce localhost:9094
  fi
  must "$example: stops" compose down -v
done
