#!/usr/bin/env bash
# A controller of the release checks no rights. A broker of today that has an authorizer must not leave that to it.
# Nor does that release know shards.
. "$(dirname "${BASH_SOURCE[0]}")/upgrade.sh"

configure_roles 2 1 1
start_as 0 old
SKIFF_CORES=8 start_as 1 new
must "a topic is created" await 60 tool topics --create --topic kept
check "a new broker on many cores has joined with one shard" shows 'starts again with one shard' node_log 1
prints_nothing "and has no folders of others" find "$work/cluster/1/data" -name 'shard*'
cluster stop 1
echo authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer >>"$work/cluster/1/server.properties"
start_as 1 new
check "with an authorizer it is refused" await 60 shows 'uthoriz.*status 1' eval 'answer_of topics --create --topic other | xargs'
