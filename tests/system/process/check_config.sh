#!/usr/bin/env bash
# skiff server --check-config: refuses what a start would refuse, and touches neither the disk nor a running node.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "Skiff's own option"

verdict() { # SETTING...: behind the config of node 0; prints what the check says, and its status
  printf '%s\n' "$@" | cat "$work/cluster/0/server.properties" - >"$work/next.properties"
  timeout 60 "$skiff" server --check-config "$work/next.properties" 2>&1
  echo "status $?"
}
taken() { matches "$1" 'next.properties is good: node .*status 0$' "$(verdict "${@:2}")"; }
refused() { matches "refused: $1" "^skiff: .*$2.*status 1\$" "$(verdict "${@:3}")"; }
files() { find "$work/cluster" -printf '%p %s %T@ %C@\n' | sort; }

start_cluster 1 --set min.insync.replicas=1
taken "the config of a running node, which has the ports and the locks"
cluster stop >/dev/null
before=$(files)
taken "the config of a stopped node"
taken "directories that are not there yet" "log.dirs=$work/cluster/new/a,$work/cluster/new/b"
broker=(process.roles=broker "listeners=PLAINTEXT://$bootstrap" controller.quorum.voters=)
taken "a broker does not wait for its controllers" "${broker[@]}" "controller.quorum.bootstrap.servers=127.0.0.1:$(free_port)"
matches "a plug-in's setting is a warning" 'WARN.*our.plugin.colour.*status 0$' "$(verdict our.plugin.colour=red)"

refused "a wrong value" 'next.properties:[0-9]+: num.partitions=many' num.partitions=many
refused "a misspelt name" 'did you mean log.retention.hours' log.retention.huors=1
refused "a policy that nothing would enforce" 'create.topic.policy.class.name=a.B: Java' create.topic.policy.class.name=a.B "log.dirs=$work/cluster/new"
refused "a wrong listener" 'listeners: PLAINTEXT:9092' listeners=PLAINTEXT:9092
refused "an address of another machine" 'no address 192.0.2.1' admin.http.listener=192.0.2.1:9644
refused "HTTP without a port" 'admin.http.listener=localhost: give HOST:PORT' admin.http.listener=localhost
refused "one port for two things" "share port ${bootstrap##*:}" "admin.http.listener=0.0.0.0:${bootstrap##*:}"
refused "a wrong limit" max.connections.per.ip.overrides max.connections.per.ip.overrides=127.0.0.1
refused "a controller's address without a port" 'bootstrap.servers.*HOST:PORT' "${broker[@]}" controller.quorum.bootstrap.servers=localhost
refused "the data of another node" 'node.* 0.*7' node.id=7 controller.quorum.voters=
refused "a file in the place of a directory" 'a file is in the way' "log.dirs=$work/next.properties/data"
reordered=log.dirs=$work/cluster/new,$work/cluster/0/data
refused "a new first directory, which lacks the metadata" 'metadata is in .*/0/data/controller, but' "$reordered"
refused "a new metadata.log.dir, which lacks it" 'expects it in .*/new/controller' "metadata.log.dir=$work/cluster/new"
matches "a node that can get the metadata from others only warns" 'WARN.*as if it had lost it.*status 0$' \
  "$(verdict "$reordered" "${broker[@]}" "controller.quorum.bootstrap.servers=127.0.0.1:$(free_port)")"
same "no file was made or changed" "$before" "$(files)"

# Only a running node knows what its cluster has stored.
echo min.insync.replicas=2 >>"$work/cluster/0/server.properties"
must "the node starts with another min.insync.replicas" cluster restart 0 --wait
check "and says that the stored one counts" await 20 shows "WARN.*min.insync.replicas=2 in this node's settings has no effect.*stored 1" node_log 0
