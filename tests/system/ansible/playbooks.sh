# shellcheck shell=bash disable=SC2154 # tests/support/lib.sh sets root, work and tools
# Sourced by the scenarios that run deploy/ansible, inside hosts.sh: an inventory, playbooks, clients, and questions to the hosts.
# Host N runs node N. The output of each playbook stays in build/test-output/SCENARIO-playbooks.log.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
command -v ansible-playbook >/dev/null || skip_all "ansible-playbook is missing (Debian package ansible-core)"
command -v kcat >/dev/null || skip_all "kcat is missing"

inventory=$HOSTS/inventory
playbook_log=$root/build/test-output/$scenario-playbooks.log
mkdir -p "${playbook_log%/*}" && : >"$playbook_log"
export ANSIBLE_SSH_ARGS="-F $HOSTS/ssh" ANSIBLE_HOME=$HOSTS/ansible ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3 LC_ALL=C.UTF-8

hosts() { "$root/tests/system/ansible/hosts.sh" "$@" </dev/null; }
on() { hosts on "$@"; }
fails() { ! "$@"; }
newest_package() { find "$root/build/dist" -maxdepth 1 -name "skiff_*_$(dpkg --print-architecture).deb" -printf '%T@ %p\n' | sort -n | sed -n '$s/^[^ ]* //p'; }

# ---- the inventory: the example, and a file for each variable that a scenario sets -------------------------------------
copy_example_inventory() {
  mkdir -p "$inventory/group_vars/skiff"
  cp "$root/deploy/ansible/inventory/example/hosts.yml" "$inventory"
  cp "$root/deploy/ansible/inventory/example/group_vars/skiff.yml" "$inventory/group_vars/skiff/example.yml"
  set_variable skiff_host "'$HOSTS_NET.{{ inventory_hostname[-1] }}'" # the clients of the test do not know the hosts' names
  set_variable skiff_wait_seconds 120
}
set_variable() { echo "$1: $2" >"$inventory/group_vars/skiff/$1.yml"; } # NAME YAML
unset_variable() { rm -f "$inventory/group_vars/skiff/$1.yml"; }
drop_host() { sed -i "/ host$1:/d" "$inventory/hosts.yml"; }
put_host() { drop_host "$1" && echo "    host$1: {$2}" >>"$inventory/hosts.yml"; } # N VARIABLES

# ---- playbooks -------------------------------------------------------------------------------------------------------
run_playbook() { # PLAYBOOK ARGUMENT...; sets `took`
  local began=$SECONDS status
  echo "==== $(date +%T) ansible-playbook $*" >>"$playbook_log"
  env -C "$root/deploy/ansible" ansible-playbook -i "$inventory" "$@" </dev/null 2>&1 | tee -a "$playbook_log" >"$work/played"
  status=$?
  took="$1, $((SECONDS - began)) s"
  return "$status"
}
give_up() { not_ok "$1 ($took)"; grep -v RETRYING "$work/played" | tail -n 50; exit 1; }
play() { # NAME PLAYBOOK ARGUMENT...
  if run_playbook "${@:2}"; then ok "$1 ($took)"; else give_up "$1"; fi
}
refused() { # NAME REGEX PLAYBOOK ARGUMENT...: the playbook fails with that message
  if ! run_playbook "${@:3}" && [[ $(tr -s ' \n' ' ' <"$work/played") =~ $2 ]]; then ok "$1 ($took)"; else give_up "$1"; fi
}
unchanged() { # NAME PLAYBOOK ARGUMENT...
  if run_playbook "${@:2}" && shows ' changed=0 ' cat "$work/played" && lacks ' changed=[1-9]' cat "$work/played"; then
    ok "$1: changed=0 ($took)"
  else give_up "$1: changed=0"; fi
}

# ---- the cluster, asked at $bootstrap ----------------------------------------------------------------------------------
listed() { # EXPRESSION: Python, over the fields of `skiff node list --json`; node[ID] is one of `nodes`
  "$tools/skiff" node list --json --bootstrap-server "$bootstrap" | python3 -c '
import json, sys
cluster = json.load(sys.stdin)
print(eval(sys.argv[1], dict(cluster, node={n["id"]: n for n in cluster["nodes"]})))' "$1"
}
holds() { [[ $(listed "bool($1)") == True ]] || { sleep 0.5 && false; }; } # pauses, since await would start Python 50 times a second
is_healthy() { holds 'active_controller and under_replicated_partitions == 0 and all(n["state"] == "up" for n in nodes)'; }
voters() { listed '[n["id"] for n in nodes if n["voter"]]'; }
count_starts_from_now() { counted_since=$EPOCHREALTIME; }
starts() { # N...: the nodes that systemd has started since then, in the order of time
  local n
  for n; do
    on "$n" "journalctl --sync; journalctl -q -o short-unix --since @$counted_since UNIT=skiff.service JOB_TYPE=start JOB_RESULT=done" |
      awk -v n="$n" '{ print $1, n }' || exit
  done | sort -n | awk '{ print $2 }' | xargs
}
files_of_skiff() { on "$1" "find /etc /usr/bin /usr/local/lib /usr/lib/systemd /usr/share/doc /var/lib /srv -maxdepth 4 -name '*skiff*' -prune; pgrep -x skiff" | sort | xargs; }

# ---- clients: a verified producer, and a group of two ------------------------------------------------------------------
start_clients() { # [OPTION of the producer]...
  local member
  client_start "$bootstrap" load --partitions 6 --rate 100 --lines 1000 --request-timeout 5000 "$@" 2>"$work/producer.log"
  must "a verified producer and a group of two begin" ask await-acks
  members=()
  for member in 1 2; do
    kcat -E -u -b "$bootstrap" -G readers -X auto.offset.reset=earliest -X auto.commit.interval.ms=500 -X socket.timeout.ms=10000 \
      -X topic.metadata.refresh.interval.ms=5000 -f '%p %o\n' load >"$work/member.$member" 2>"$work/member-$member.log" &
    members+=("$!")
  done
  background+=("${members[@]}")
  await 60 has_committed 1 || { not_ok "the group commits"; exit 1; }
  ask mark
}
has_committed() { (($("$tools/group-watch" offsets "$bootstrap" readers | awk '{ n += $3 } END { print n + 0 }') >= $1)); }
note_gaps() { echo "#$(ask await-acks && ask gaps && ask mark)"; }
judge_clients() {
  local acked
  must "no send failed; nothing is lost, doubled or reordered" client_finish
  sed 's/^/#/' "$work/output"
  acked=$(sed -n 's/.* sent, \([0-9]*\) acked,.*/\1/p' "$work/output")
  check "the group has committed all $acked records" await 120 has_committed "$acked"
  kill "${members[@]}" && wait "${members[@]}"
  same "and has handled each ($(sort "$work"/member.? | uniq -d | wc -l) of them again)" "$acked" "$(sort -u "$work"/member.? | wc -l)"
}

# ---- the end -----------------------------------------------------------------------------------------------------------
save_journals() { # into $work, which stays after a failure
  local folder
  for folder in "$HOSTS"/[1-9]; do on "${folder##*/}" journalctl -u skiff >"$work/host${folder##*/}.log" 2>&1; done
}
trap 'status=$?; ((status + failures == 0)) || save_journals; (exit $status); leave' EXIT
run_steps() { # FUNCTION...
  local step
  for step; do "$step"; done
  echo "# $scenario took $SECONDS s"
}
