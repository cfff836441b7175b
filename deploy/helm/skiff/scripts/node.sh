#!/usr/bin/env bash
# Starts a node. Its id is the pod's index.
. "${0%/*}/config.sh"
trap exit TERM # process 1 would ignore it

id=${POD_NAME##*-} replicas=$(</etc/skiff/chart/replicas)
((id < replicas)) || fail "$POD_NAME has no service, because the release has replicas=$replicas: scale with helm upgrade, not with kubectl"
write_configs "$id"
exec skiff server --config /run/skiff/server.properties
