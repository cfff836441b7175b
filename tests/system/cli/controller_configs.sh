#!/usr/bin/env bash
# Settings and quotas through --bootstrap-controller, those of groups and client metrics among them, in a cluster founded at lower levels.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"

broker() { "$tools/skiff" "$1" --bootstrap-server "$bootstrap" "${@:2}"; }
controller() { "$tools/skiff" "$1" --bootstrap-controller "$controllers" "${@:2}"; }
says() { matches "$1" "$2" "$({ "${@:3}" 2>&1; echo "status $?"; } | tr -s ' \n' ' ')"; } # NAME REGEX COMMAND...
goes_through() { # SETTING ENTITY...
  check "$1 is set through the controllers" controller configs --alter --add-config "$@"
  check "they show it" shows "$1" controller configs --describe "${@:2}"
  check "and so does a broker" await 30 shows "$1" broker configs --describe "${@:2}"
}

configure_roles 3 2 2
controllers=$(sed -n 's/^controller.quorum.voters=//p' "$work/cluster/0/server.properties" | sed 's/[0-9]*@//g')
says "a wrong first level ends the start" 'initial.features: group.version must be from 0 to 1.* status 1' \
  timeout 60 "$tools/skiff" server --config "$work/cluster/0/server.properties" --override initial.features=group.version=2
says "so does a skiff.version below the lowest" 'initial.features: .*only from skiff.version 9 on: remove skiff.version=8.* status 1' \
  timeout 60 "$tools/skiff" server --config "$work/cluster/0/server.properties" --override initial.features=skiff.version=8
says "and a lost node that has no id" 'upgrade.lost.nodes=1,two: write node ids.* status 1' \
  timeout 60 "$tools/skiff" server --config "$work/cluster/0/server.properties" --override upgrade.lost.nodes=1,two
for node in 0 1; do echo initial.features=transaction.version=1,metadata.version=29 >>"$work/cluster/$node/server.properties"; done
for node in 0 1 2; do must "node $node starts" cluster restart $node; done
must "a topic" await 60 broker topics --create --if-not-exists --topic t

says "metadata.version goes down" 'downgraded to 25. status 0' controller features downgrade --feature metadata.version=25
says "one command raises all" 'from 25 to 30.*transaction.version .* 1 to 2. status 0' broker features upgrade
must "a feature is switched off" controller features disable --feature group.version
says "and stays off" '^Nothing to raise' broker features upgrade

goes_through retention.ms=5000 --topic t
goes_through log.retention.ms=7000 --broker-defaults
goes_through consumer.session.timeout.ms=50000 --group g
goes_through interval.ms=1000 --client-metrics m
goes_through producer_byte_rate=1024 --client c
says "a mistyped name" 'did you mean consumer.session.timeout.ms.* status 1' broker configs --alter --group g --add-config consumer.sesion.timeout.ms=1

for node in 0 1; do
  check "controller $node takes a setting" controller configs --alter --broker $node --add-config num.io.threads=3
  says "and shows it with its file" "node.id=$node .*num.io.threads=3 .*process.roles=controller " controller configs --describe --broker $node --all
done
says "only a broker knows its own file" 'node 2 is not a controller.* status 1' controller configs --describe --broker 2
says "an unknown node" 'No node with id 7.* status 1' controller configs --alter --broker 7 --add-config num.io.threads=3
for refused in 'node.id=3:dynamically' 'max.connections=0:refuse all clients' 'max.connections.per.ip=0:nobody could connect' \
  'max.connections.per.ip.overrides=x:overrides=x' 'cordoned.log.dirs=*:ask the broker' 'cordoned.log.dirs=/x:ask the broker'; do
  says "controllers refuse ${refused%:*}" "${refused#*:}.* status 1" controller configs --alter --broker 2 --add-config "${refused%:*}"
done

must "the broker is cordoned" broker configs --alter --broker 2 --add-config 'cordoned.log.dirs=*'
must "and stops" cluster kill 2
check "the controllers lift its cordon" controller configs --alter --broker 2 --add-config cordoned.log.dirs=
must "it starts" cluster restart 2
check "and takes replicas again" await 60 broker topics --create --if-not-exists --topic u
check "the group's setting is still there" shows 'consumer.session.timeout.ms=50000' broker configs --describe --entity-type groups
