#!/usr/bin/env bash
# Debian hosts with systemd and sshd on one machine, for tests that install Skiff.
#
#   hosts.sh run COUNT COMMAND...   boots host1 to hostCOUNT, runs COMMAND on their network, and removes everything.
#                                   Where hosts cannot run it prints a TAP skip with the reason, and the status is 0.
# COMMAND finds $HOSTS (a temporary folder; $HOSTS/ssh is a config for `ssh -F`) and $HOSTS_NET (host N is $HOSTS_NET.N), and can call:
#
#   hosts.sh on N COMMAND...        runs a shell command as root on host N, over ssh
#   hosts.sh copy N FILE PATH       copies a file to host N
#   hosts.sh boot N...              switches hosts on (1 to 9); a new or destroyed host gets a fresh disk
#   hosts.sh crash N                kills all processes of the host at once; its disk stays
#   hosts.sh destroy N              the same, and the disk is gone
#   hosts.sh unplug N | plug N      no packet reaches or leaves the host, and no connection is closed
#   hosts.sh cut A B | mend A B     packets from host A to host B vanish; those from B to A arrive
#
# A test begins with:  [[ ${HOSTS:-} ]] || exec "$(dirname "$0")/hosts.sh" run 3 "$0" "$@"
#
# A host is a systemd-nspawn container. Its disk is an overlay in memory over this machine's root file system, so it has the same
# packages and changes nothing here. The mounts and the network are in namespaces of this script, with no route to the outside.
# Install no package on this machine while hosts run: they would see the half-done work.
set -euo pipefail

usage() { sed -n '2,15s/^# \{0,1\}//p' "$0" >&2; exit 2; }
skip() { echo "1..0 # SKIP no hosts: $1"; exit 0; }

await() { # SECONDS COMMAND...
  local deadline=$((SECONDS + $1))
  until "${@:2}" >/dev/null 2>&1; do
    ((SECONDS < deadline)) || return 1
    sleep 0.2
  done
}

# ---- one host --------------------------------------------------------------------------------------------------------
on() { ssh -F "$HOSTS/ssh" "host$1" "${@:2}"; }
copy() { scp -q -p -F "$HOSTS/ssh" "$2" "host$1:$3"; }
unplug() { ip link set "port$1" nomaster; }
plug() { ip link set "port$1" master switch; }
# Host A sends the frames for host B to a hardware address that no host has.
cut() { ip -n "host$1" neighbour replace "$HOSTS_NET.$2" lladdr 02:00:00:00:ff:ff dev eth0 nud permanent; }
mend() { ip -n "host$1" neighbour delete "$HOSTS_NET.$2" dev eth0; }

make_disk() { # N
  local folder=$HOSTS/$1 disk=$HOSTS/$1/root name i
  mkdir -p "$folder"/{upper,work,root}
  for name in root home tmp; do mknod "$folder/upper/$name" c 0 0; done # whiteouts: hide these folders of this machine
  mount -t overlay host -o "lowerdir=/,upperdir=$folder/upper,workdir=$folder/work" "$disk"
  mkdir "$disk/home" "$disk/tmp"
  mkdir -m 700 "$disk/root" "$disk/root/.ssh"
  cp "$HOSTS/key.pub" "$disk/root/.ssh/authorized_keys"
  # A host has neither the identity nor the services of this machine. Container images have a policy-rc.d that starts no service.
  rm -rf "$disk"/etc/{hostname,hosts,resolv.conf,machine-id,fstab,systemd/system/*,rc?.d/S*,ssh/ssh_host_*,ssh/sshd_config} "$disk/usr/sbin/policy-rc.d"
  echo "host$1" >"$disk/etc/hostname"
  tr -d - </proc/sys/kernel/random/uuid >"$disk/etc/machine-id"
  { echo "127.0.0.1 localhost"; for i in {1..9}; do echo "$HOSTS_NET.$i host$i"; done; } >"$disk/etc/hosts"
  cp "$HOSTS/key" "$disk/etc/ssh/key"
  printf '%s\n' "HostKey /etc/ssh/key" "UsePAM yes" "Subsystem sftp internal-sftp" >"$disk/etc/ssh/sshd_config"
  printf '%s required pam_permit.so\n' account session >"$disk/etc/pam.d/sshd"
  systemctl --quiet --root "$disk" add-wants multi-user.target ssh.service
}

make_cable() { # N
  ip netns add "host$1"
  ip link add "port$1" type veth peer name eth0 address "02:00:00:00:00:0$1" netns "host$1"
  printf '%s\n' "address add $HOSTS_NET.$1/24 dev eth0" "link set lo up" "link set eth0 up" | ip -n "host$1" -batch -
  ip link set "port$1" master switch up
}

# The systemd of each host needs a control group of its own, in each hierarchy that systemd manages.
cgroups_of() { # N
  local hierarchy
  for hierarchy in /sys/fs/cgroup{,/systemd,/unified}; do
    [[ ! -e $hierarchy/cgroup.procs ]] || echo "$hierarchy/${HOSTS##*/}-$1"
  done
}

power_on() { # N; replaces the calling shell
  local cgroup
  for cgroup in $(cgroups_of "$1"); do
    mkdir "$cgroup"
    echo "$BASHPID" >"$cgroup/cgroup.procs"
  done
  exec setsid systemd-nspawn --quiet --boot --register=no --keep-unit --link-journal=no --resolv-conf=off --console=pipe \
    --network-namespace-path="/run/netns/host$1" --machine="host$1" --directory="$HOSTS/$1/root"
}

boot() { # N...
  local n
  for n; do
    [[ $n == [1-9] ]] || usage
    [[ -d $HOSTS/$n ]] || make_disk "$n"
    make_cable "$n"
    power_on "$n" </dev/null >"$HOSTS/$n/console" 2>&1 &
    disown
  done
  for n; do
    await 120 on "$n" true </dev/null || { echo "host$n does not answer after 120 s; its console:"; cat "$HOSTS/$n/console"; return 1; } >&2
  done
}

remove_cgroup() { # PATH; fails while a process is left in it
  grep -rh --include=cgroup.procs '^[1-9]' "$1" | xargs -r kill -KILL
  find "$1" -depth -type d -delete
}

crash() { # N
  local cgroup
  [[ -e /run/netns/host$1 ]] || return 0
  ssh -F "$HOSTS/ssh" -O exit "host$1" 2>/dev/null || true
  ip link delete "port$1" # first, so that the dying processes close no connection
  for cgroup in $(cgroups_of "$1"); do
    [[ ! -d $cgroup ]] || await 60 remove_cgroup "$cgroup"
  done
  ip netns delete "host$1"
}

destroy() { # N
  crash "$1"
  umount "$HOSTS/$1/root"
  rm -rf "${HOSTS:?}/$1"
}

# ---- all hosts -------------------------------------------------------------------------------------------------------
skip_unless_possible() {
  local need reason
  for need in systemd-nspawn:systemd-container /usr/sbin/sshd:openssh-server ssh:openssh-client ip:iproute2; do
    command -v "${need%:*}" >/dev/null || skip "${need%:*} is missing (Debian package ${need#*:})"
  done
  ((EUID == 0)) || skip "systemd-nspawn needs root"
  [[ -e /etc/debian_version ]] || skip "hosts are copies of this machine, which runs neither Debian nor Ubuntu"
  [[ ! -e /etc/skiff && ! -e /var/lib/skiff ]] || skip "hosts are copies of this machine, which has /etc/skiff or /var/lib/skiff"
  [[ -w /sys/fs/cgroup/cgroup.procs || -w /sys/fs/cgroup/systemd/cgroup.procs ]] || skip "control groups are read-only here"
  reason=$(unshare --mount --net ip link add switch type bridge 2>&1) || skip "cannot make namespaces with a bridge: $reason"
}

write_ssh_config() {
  local i
  ssh-keygen -q -t ed25519 -N '' -f "$HOSTS/key"
  echo "* $(<"$HOSTS/key.pub")" >"$HOSTS/known_hosts"
  for i in {1..9}; do printf 'Host host%s\nHostName %s\n' "$i" "$HOSTS_NET.$i"; done >"$HOSTS/ssh"
  cat >>"$HOSTS/ssh" <<END
Host *
User root
IdentityFile $HOSTS/key
IdentitiesOnly yes
UserKnownHostsFile $HOSTS/known_hosts
BatchMode yes
ConnectTimeout 20
ControlMaster auto
ControlPath $HOSTS/ssh-%h
ControlPersist 600
LogLevel ERROR
END
}

clean_up() {
  local n
  set +e
  trap '' INT TERM HUP
  [[ -z $command_pid ]] || { kill "$command_pid" && wait "$command_pid"; } 2>/dev/null
  for n in {1..9}; do crash "$n"; done
}

run_in_namespaces() { # COUNT COMMAND...
  mount -t tmpfs -o mode=755 hosts /run # holds the disks and the names of the networks; it ends with the mount namespace
  HOSTS=$(mktemp -d /run/skiff-hosts-XXXXXX)
  export HOSTS HOSTS_NET=10.77.0
  command_pid=
  trap clean_up EXIT
  trap 'exit 130' INT TERM HUP
  write_ssh_config
  printf '%s\n' "link set lo up" "link add switch address 02:00:00:00:00:fe type bridge" "address add $HOSTS_NET.254/24 dev switch" \
    "link set switch up" | ip -batch -
  # shellcheck disable=SC2046 # one word for each host
  boot $(seq "$1")
  "${@:2}" <&0 & # in the background, because bash runs no trap while a foreground command runs
  command_pid=$!
  wait "$command_pid"
}

case ${1:-} in
  run)
    [[ $# -ge 3 && $2 == [1-9] ]] || usage
    if [[ ${HOSTS_OWNER:-} != "$$" ]]; then
      skip_unless_possible
      HOSTS_OWNER=$$ exec unshare --mount --net "$0" "$@"
    fi
    run_in_namespaces "${@:2}"
    ;;
  on | copy | boot | crash | destroy | unplug | plug | cut | mend)
    [[ -d ${HOSTS:-} && ${2:-} == [1-9] ]] || usage
    "$@"
    ;;
  *) usage ;;
esac
