#!/usr/bin/env bash
# The Debian package, the unit, the archive and the SysV script, on a host of tests/system/ansible/hosts.sh.
hosts=$(dirname "$0")/../ansible/hosts.sh
[[ ${HOSTS:-} ]] || exec "$hosts" run 1 "$0"
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

config=/etc/skiff/server.properties
apt='DEBIAN_FRONTEND=noninteractive apt-get -y -o Dir::Etc::SourceList=/dev/null -o Dir::Etc::SourceParts=/dev/null'
unit() { host systemctl show --value -p "$1" skiff; }
serves_without() { [[ $(unit MainPID) != @(0|"$1") && $(unit StatusText) == serving ]]; } # PID
records_are_there() { check "$1: the records are there" await 60 has_records 127.0.0.1:9092 host; }
as_in_manual() { host "set -e; apt() { $apt \"\$@\"; }; $(page_block docs/operate/install.md "$1")"; } # TEXT of the block
drop_in() { printf '%s\n' '[Service]' "$@" | host 'install -D -m 644 /dev/stdin /run/systemd/system/skiff.service.d/test.conf && systemctl daemon-reload'; }

package=$(built "skiff_*_$arch.deb")
if command -v lintian >/dev/null; then
  # Machine code spells a wrong word now and then, so only the program's sentences are checked for spelling.
  check "lintian finds nothing" lintian --fail-on error,warning,info --display-info --suppress-tags spelling-error-in-binary "$package"
  dpkg-deb --fsys-tarfile "$package" | tar -xO ./usr/bin/skiff | strings | grep -E '[a-z]{2} [a-z]+ [a-z]{2}' >"$work/sentences"
  matches "the only misspelling in the program's sentences is a planted one" '^recieve -> receive$' \
    "$(sed '1s/^/recieve /' "$work/sentences" | spellintian | grep -v 'duplicate word')"
else
  skip "lintian finds nothing" "lintian is not installed"
fi
# An earlier commit of the same release, whose id sorts last.
release=$(dpkg-deb --field "$package" Version | cut -d+ -f1)
check "dpkg sorts $release after the packages of 0.2.0" dpkg --compare-versions "$release" gt 0.2.0+99999999999999
[[ $release != *[a-z]* ]] || check "and before its release" dpkg --compare-versions "$release" lt "${release%[-~]*}"
older=$(cd "$root" && SOURCE_DATE_EPOCH=1700000000 RELEASE=$release COMMIT=fffffff ARCH=$arch TOOL_PREFIX='' SYSROOT='' deploy/package/deb.sh "$skiff" "$work")
"$hosts" copy 1 "$older" /srv/older.deb
"$hosts" copy 1 "$package" /srv/newer.deb

# ---- the package and the unit ----------------------------------------------------------------------------------------
must "apt installs it" host "$apt install /srv/older.deb"
same "it founds no cluster by itself" "inactive disabled " "$(unit ActiveState) $(unit UnitFileState) $(host ls /var/lib/skiff)"
must "it starts" host systemctl enable --now skiff
check "and serves" await 60 serves_without 0
same "as its own user" skiff "$(host stat -c %U "/proc/$(unit MainPID)")"
check "it takes records" produce 127.0.0.1:9092 host
check "systemd finds no fault in the unit" lacks skiff host systemd-analyze verify skiff.service
exposure=$(host systemd-analyze security skiff | sed -n 's/.*Overall exposure.*: \([0-9.]*\).*/\1/p')
matches "its exposure is below 3: $exposure" '^[012]\.' "$exposure"

pid=$(unit MainPID)
host "echo admin.http.listener=localhost:9644 >>$config"
must "apt upgrades it" host "$apt install /srv/newer.deb"
check "which restarts the node" await 60 serves_without "$pid"
check "with the changed config: HTTP works in the sandbox" await 60 host busybox wget -O - http://127.0.0.1:9644/metrics
check "and so does /topics" await 60 host busybox wget -O - http://127.0.0.1:9644/topics
records_are_there "after the upgrade"
check "the name kafka stops it" await 60 host 'systemctl stop kafka && ! pgrep -u skiff'
host systemctl start kafka
check "starts it" await 60 serves_without 0
pid=$(unit MainPID)
host systemctl restart kafka
check "and restarts it" await 60 serves_without "$pid"
pid=$(unit MainPID)
host "echo num.partitions=many >>$config"
check "an upgrade names a wrong setting" shows num.partitions=many host dpkg -i /srv/newer.deb
same "and leaves the node running" "$pid" "$(unit MainPID)"

host "sed -i '\$c log.dirs=/srv/data' $config; install -d -o skiff /srv/data"
check "data outside the sandbox fails the start" host '! systemctl restart skiff'
check "and the journal says what to do" await 60 shows '/srv/data.*ReadWritePaths=' host journalctl
drop_in "$(page_block docs/operate/install.md ReadWritePaths=)"
check "which helps" host systemctl restart skiff
drop_in WatchdogSec=5 LimitCORE=0
host "sed -i '\$d' $config; systemctl restart skiff"
for signal in KILL STOP; do
  pid=$(unit MainPID)
  host systemctl kill --signal "$signal" skiff
  check "after SIG$signal systemd starts a new process" await 180 serves_without "$pid"
done
check "the second time by the watchdog" shows 'skiff.service: Watchdog timeout' host journalctl
"$hosts" crash 1
must "the host crashes and boots" "$hosts" boot 1
records_are_there "after the boot"

host 'echo mine >/etc/init.d/kafka'
check "apt purges it" host "$apt purge skiff"
same "of the service kafka, only what was overwritten stays" mine "$(host 'cat /etc/init.d/kafka /lib/systemd/system/kafka.service 2>/dev/null')"
prints_nothing "no file and no process is left" host 'find /etc /usr/bin /usr/lib/systemd /usr/share/doc -name "*skiff*" && ! pgrep -u skiff'
host "install -D -m 644 /srv/newer.deb build/dist/${package##*/}"
must "the manual's commands install it again" as_in_manual 'apt install'
records_are_there "after the second installation"
must "apt purges it again" host "$apt purge skiff"

# ---- the archive -----------------------------------------------------------------------------------------------------
"$hosts" copy 1 "$(built "skiff-*-linux-$arch.tar.gz")" .
must "the archive installs" as_in_manual 'tar -x'
records_are_there "after the purge"
check "hardstop ends a node of systemd, too" host 'service skiff hardstop && ! pgrep -u skiff'

# ---- the SysV script -------------------------------------------------------------------------------------------------
sysv() { host "SYSTEMCTL_SKIP_REDIRECT=1 /etc/init.d/skiff $1" 2>&1; echo "status $?"; }
same "SysV: status of a stopped node" $'Stopped\nstatus 3' "$(sysv status)"
matches "SysV: start" 'Running [0-9]+.status 0$' "$(sysv start)"
running="Running $(host pgrep -u skiff)"$'\nstatus 0'
same "SysV: status" "$running" "$(sysv status)"
same "SysV: a second start changes nothing" "$running" "$(sysv start)"
matches "SysV: restart" '^Stopped.*Running [0-9]+.status 0$' "$(sysv restart)"
same "SysV: hardstop" $'Stopped\nstatus 0' "$(sysv hardstop)"
check "SysV: which is no clean stop" host test ! -e /var/lib/skiff/.kafka_cleanshutdown
sysv start >/dev/null
records_are_there SysV
same "SysV: stop" $'Stopped\nstatus 0' "$(sysv stop)"
check "SysV: which is a clean one" host test -e /var/lib/skiff/.kafka_cleanshutdown
host "echo 1 >/run/skiff.pid; echo num.partitions=many >>$config"
same "SysV: another program has the old pid" $'Stopped\nstatus 3' "$(sysv status)"
matches "SysV: a failed start says why" 'num.partitions=many.*status 1$' "$(sysv start)"
