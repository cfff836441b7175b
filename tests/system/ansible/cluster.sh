#!/usr/bin/env bash
# The life of a cluster on four hosts, by the playbooks of deploy/ansible, while a verified producer and a group use it.
# To work on single steps, keep the hosts: `hosts.sh run 3 bash`, and there `cluster.sh STEP...`.
# shellcheck disable=SC2154,SC2317 # variables of the libraries; steps are called by name
[[ ${HOSTS:-} ]] || exec "$(dirname "$0")/hosts.sh" run 3 "$0" "$@"
. "$(dirname "$0")/playbooks.sh"
. "$root/tests/system/released/lib.sh"
bootstrap=$HOSTS_NET.1:9092,$HOSTS_NET.2:9092,$HOSTS_NET.3:9092

versions() { listed "' '.join(node[i]['version'] for i in ($first, $second, $active))"; }
# Sets the order in which a roll must take the nodes.
plan_roll() {
  active=$(listed active_controller)
  read -r first second < <(seq 3 | grep -vx "$active" | xargs)
  count_starts_from_now
}
# While a node is jammed systemd refuses to restart it, which stops a playbook at a known place.
jam_folder=/run/systemd/system/skiff.service.d
jam() { on "$1" "mkdir $jam_folder && printf '[Unit]\nRefuseManualStop=yes\n' >$jam_folder/jam.conf && systemctl daemon-reload"; }
unjam() { on "$1" "rm -r $jam_folder && systemctl daemon-reload"; }

install_release() {
  build_released "$last_release" || skip_all "$why_not"
  copy_example_inventory
  set_variable skiff_binary "$released"
  play "--check --diff on empty hosts" site.yml --check --diff
  same "it shows three configs and writes nothing" 3 "$(grep -c '^+node.id=' "$work/played")$(files_of_skiff 1)"
  play "the last release is installed on three hosts" site.yml
  same "three voters, and the example's topic three times" "[1, 2, 3] [6, 6, 6]" "$(voters) $(listed '[n["replicas"] for n in nodes]')"
  unchanged "a second run" site.yml
}

upgrade() {
  local today before
  build_released "$last_release" || skip_all "$why_not"
  before=$("$released" --version | cut -d' ' -f2)
  today=$("$tools/skiff" --version | cut -d' ' -f2)
  unset_variable skiff_binary
  plan_roll
  refused "site.yml replaces no program" "Only upgrade.yml replaces it" site.yml
  jam "$second"
  refused "an upgrade stops at a node that does not restart" "did not get ready" upgrade.yml
  same "the cluster is mixed" "$today $before $before" "$(versions)"
  unjam "$second"
  play "the upgrade resumes" upgrade.yml
  same "all run $today after one restart each, the active controller last" "$today $today $today $first $second $active" "$(versions) $(starts 1 2 3)"
}

restart() {
  plan_roll
  on "$second" systemctl stop skiff
  refused "a restart stops while a node is down" "[1-9][0-9]* partitions are under-replicated" restart.yml -e skiff_wait_seconds=1
  prints_nothing "it has restarted no node" starts 1 2 3
  on "$second" systemctl start skiff
  plan_roll
  jam "$second"
  refused "a restart is interrupted" "did not get ready" restart.yml
  unjam "$second"
  play "the restart resumes" restart.yml
  same "one restart each, the active controller last" "$first $second $active" "$(starts 1 2 3)"
}

configs() { for n in 1 2 3; do on "$n" cat /etc/skiff/server.properties; done; }
reconfigure() {
  local before
  before=$(configs)
  plan_roll
  set_variable skiff_settings "{num.partitions: '{{ \"many\" if skiff_node_id == 3 else 5 }}'}"
  refused "a bad value on the last host fails in validation" "num.partitions.*many" site.yml
  set_variable skiff_settings "{partitions.of.topics: 5}"
  refused "so does an unknown name" "there is no setting" site.yml
  set_variable skiff_settings "{num.partitions: 5, auto.create.topics.enable: false, log.cleanup.policy: [delete], balancer.enable: true, balancer.delay.ms: 1000}"
  set_variable skiff_memory_max 512M
  set_variable skiff_topics "[{name: events, partitions: 8, settings: {retention.ms: 3600000}}]"
  play "--check --diff of a change" site.yml --check --diff
  same "it shows the settings, the limit and the topic" 7 "$(grep -cE '^\+(num.partitions=5|MemoryMax=512M)|from 6 to 8' "$work/played")"
  same "these three runs changed no config and restarted no node" "$before" "$(configs)$(starts 1 2 3)"
  play "the change rolls out" site.yml
  same "one restart each, the active controller last" "$first $second $active" "$(starts 1 2 3)"
  matches "the setting, the limit and the topic are in effect" "partitions 5.*536870912.*retention.ms=3600000" \
    "$(on 3 'skiff topic apply other --dry-run; systemctl show -P MemoryMax skiff'; "$tools/admin" "$bootstrap" configs events)"
}

break_network() {
  plan_roll
  hosts unplug "$active"
  must "the active controller is unplugged: all partitions take records" ask await-acks
  bootstrap=$HOSTS_NET.$first:9092 must "another one is active" await 120 holds "active_controller in ($first, $second)"
  hosts plug "$active"
  must "plugged in, it catches up" await 120 is_healthy
  note_gaps
  plan_roll
  hosts cut "$first" "$active"
  must "one direction is cut: replicas fall out of sync" await 120 holds under_replicated_partitions
  must "all partitions take records" ask await-acks
  hosts mend "$first" "$active"
  must "mended, all replicas catch up" await 120 is_healthy
}

add_host() {
  hosts boot 4
  count_starts_from_now
  put_host 4 "skiff_node_id: 4, skiff_roles: [broker], skiff_data_dirs: [/srv/skiff-a, /srv/skiff-b], skiff_package: '$(newest_package)'"
  refused "a new id replaces no node" "no node 4 to replace" replace-node.yml -e node=host4
  play "a fourth host joins, from the package" add-node.yml -e node=host4
  prints_nothing "no other node has restarted" starts 1 2 3
  must "it gets replicas without a command" await 180 holds 'node[4]["replicas"] >= 5'
}

replace_host() {
  plan_roll
  hosts destroy "$active"
  must "the host of the active controller is destroyed: all partitions take records" ask await-acks
  hosts boot "$active"
  play "an empty host takes its place" replace-node.yml -e "node=host$active"
  check "it has its records again" holds "node[$active]['bytes'] > 0 and under_replicated_partitions == 0"
  on "$first" systemctl stop skiff
  check "and its vote: the quorum decides without node $first" on "$active" skiff topic apply decided --replication-factor 2
  on "$first" systemctl start skiff
}

drain_host() {
  play "the fourth host is drained and removed" drain.yml -e node=host4 -e skiff_drain_throttle=20M
  same "three nodes are left, and its service is off" "[1, 2, 3] inactive disabled" \
    "$(listed 'list(node)') $(on 4 'systemctl is-active skiff; systemctl is-enabled skiff' | xargs)"
  refused "site.yml does not start it again" "was drained" site.yml
  play "it is uninstalled with skiff_purge_data" uninstall.yml -e node=host4 -e skiff_purge_data=true
  prints_nothing "no data, user or program is left on it" on 4 'find /srv/skiff-? -mindepth 1 && ! getent passwd skiff && ! command -v skiff'
  drop_host 4
  unchanged "the other hosts after all this" site.yml
}

uninstall() {
  local before
  before=$(print_contents "$bootstrap")
  play "the cluster is uninstalled" uninstall.yml
  same "only the data is left" /var/lib/skiff "$(for n in 1 2 3; do files_of_skiff "$n"; done | sort -u)"
  play "it is installed again" site.yml
  await 120 is_healthy
  same "with all records and offsets" "${before:?}" "$(print_contents "$bootstrap")"
}

(($#)) || set -- install_release start_clients upgrade restart reconfigure note_gaps break_network note_gaps add_host replace_host drain_host \
  judge_clients uninstall
run_steps "$@"
