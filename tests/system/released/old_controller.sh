#!/usr/bin/env bash
# A controller of the release checks no rights. A broker of today that has an authorizer must not leave that to it.
. "$(dirname "${BASH_SOURCE[0]}")/upgrade.sh"

configure_roles 2 1 1
start_as 0 old
start_as 1 new
must "a topic is created" await 60 tool topics --create --topic kept
cluster stop 1
echo authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer >>"$work/cluster/1/server.properties"
start_as 1 new
check "with an authorizer it is refused" await 60 shows 'uthoriz.*status 1' eval 'answer_of topics --create --topic other | xargs'
