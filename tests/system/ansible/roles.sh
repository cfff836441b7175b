#!/usr/bin/env bash
# What cluster.sh leaves out: a node that is only a controller, racks and two listeners, mistakes in the inventory, the way from the
# binary to the package, a power cut, and controllers that join and leave. Like cluster.sh it takes the names of steps.
# shellcheck disable=SC2034,SC2154,SC2317 # variables of the libraries; steps are called by name
[[ ${HOSTS:-} ]] || exec "$(dirname "$0")/hosts.sh" run 3 "$0" "$@"
. "$(dirname "$0")/playbooks.sh"
bootstrap=$HOSTS_NET.2:9094,$HOSTS_NET.3:9094

install_apart() {
  copy_example_inventory
  unset_variable skiff_host # nodes use the hosts' names, clients a listener of their own
  set_variable skiff_listeners "[{name: NODES, bind: ':9092'}, {name: CLIENTS, bind: '{{ address }}', advertise: '{{ advertised }}'}]"
  set_variable advertised "\"{{ 'auto' if inventory_hostname == 'host3' else address }}\""
  set_variable address "'$HOSTS_NET.{{ inventory_hostname[-1] }}:9094'"
  set_variable skiff_rack "'rack-{{ skiff_node_id }}'"
  put_host 1 "skiff_node_id: 1, skiff_roles: [controller]"
  play "a controller and two nodes with both roles are installed" site.yml
  same "roles, rack and the clients' listener" "(['controller'], 'rack-2', 9094) [1, 2, 3]" \
    "$(listed 'node[1]["roles"], node[2]["rack"], node[2]["port"]') $(voters)"
  same "advertise: auto names the host's address" "('$HOSTS_NET.3', 9094)" "$(listed 'node[3]["host"], node[3]["port"]')"
}

start_clients_on_two() { start_clients --replicas 2 --min-insync 1; }

make_mistakes() {
  count_starts_from_now
  refused "mistakes in the inventory are named" "of its own.*Take log.dirs out.*cannot be a data directory.*skiff_memory_max is" site.yml \
    -e '{skiff_node_id: 1, skiff_settings: {log.dirs: /a}, skiff_data_dirs: [/], skiff_memory_max: 2GB}'
  put_host 3 "skiff_node_id: 7, skiff_roles: [broker], skiff_data_dirs: [/srv/other]"
  refused "a node keeps its id, roles and data" "An id cannot change.*has the roles.*/var/lib/skiff holds data" site.yml --limit host3
  put_host 3 "skiff_node_id: 3"
  refused "drain.yml needs a host" "Name the host" drain.yml
  refused "a broker whose replicas have no other place stays" "add a broker first" drain.yml -e node=host3
  same "no node has stopped" "True" "$(starts 1 2 3)$(listed 'all(n["state"] == "up" for n in nodes)')"
}

switch_to_package() {
  count_starts_from_now
  set_variable skiff_package "$(newest_package)"
  play "one node changes to the package" upgrade.yml -e node=host2
  same "only that one has restarted, with the package's unit" "2 lib/systemd/system/skiff.service" \
    "$(starts 1 2 3) $(on 2 systemctl show -P FragmentPath skiff | grep -o 'lib/.*')"
  play "the others follow" upgrade.yml
  matches "one restart each" '^2 (1 3|3 1)$' "$(starts 1 2 3)"
  unchanged "a second run" upgrade.yml
}

cut_power() {
  hosts crash 2
  hosts boot 2
  must "after a power cut the node starts with its host" await 120 is_healthy
}

change_controllers() {
  hosts destroy 3
  hosts boot 4
  refused "a dead host stops a change before any restart" "UNREACHABLE.*NO MORE HOSTS" restart.yml
  drop_host 3
  put_host 4 "skiff_node_id: 3"
  refused "a controller's id does not move to another address" "know controller 3 as host3" replace-node.yml -e node=host4
  put_host 3 "skiff_node_id: 3"
  put_host 4 "skiff_node_id: 4"
  play "a new controller and broker joins while that host is dead" add-node.yml -e node=host4
  same "it has a vote" "[1, 2, 3, 4]" "$(voters)"
  play "the dead host is drained and removed" drain.yml -e node=host3
  drop_host 3
  bootstrap=$HOSTS_NET.2:9094,$HOSTS_NET.4:9094
  play "the new list of controllers rolls out" site.yml
  same "three voters" "[1, 2, 4]" "$(voters)"
  play "a running controller is removed" drain.yml -e node=host1
  same "two nodes are left" "[2, 4]" "$(listed 'list(node)')"
}

uninstall_package() {
  play "the package is uninstalled" uninstall.yml
  same "only the data is left" /var/lib/skiff "$(for n in 1 2 4; do files_of_skiff "$n"; done | sort -u)"
}

(($#)) || set -- install_apart start_clients_on_two make_mistakes switch_to_package cut_power change_controllers judge_clients uninstall_package
run_steps "$@"
