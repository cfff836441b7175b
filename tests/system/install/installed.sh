#!/usr/bin/env bash
# make install and make uninstall below a DESTDIR; which goals build in parallel.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

destination="$work/a folder"
prefix=$destination/opt/skiff
staged() { quiet_make -C "$root" --old-file build/release/skiff DESTDIR="$destination" PREFIX=/opt/skiff "$@"; }

must "make install" staged install
check "the unit has the paths of PREFIX" grep -x 'ExecStart=/opt/skiff/bin/skiff server --config /opt/skiff/etc/skiff/server.properties' \
  "$prefix/lib/systemd/system/skiff.service"
same "so has the SysV script" 2 "$(grep -cE '^(program|config)=/opt/skiff/' "$prefix/etc/init.d/skiff")"
config=$prefix/etc/skiff/server.properties
check "the config is good" "$prefix/bin/skiff" server --check-config "$config" --override "log.dirs=$work/data"

check "every link of the installed manual leads to a page" "$root/tests/lint/links.py" "$prefix/share/doc/skiff"

check "PREFIX is laid out as Kafka's download" "$prefix/bin/kafka-storage.sh" info -c "$prefix/config/kraft/server.properties"
sample=$prefix/config/server.properties
echo num.partitions=5 >>"$sample"

start_node env -i "$prefix/bin/skiff"
check "the installed program takes records" produce "$address"
echo num.partitions=3 >>"$config"
check "make install over a program that runs" staged install
check "which still has its records" has_records "$address"
check "a changed config stays" grep -x num.partitions=3 "$config"
stop_node
check "make uninstall" staged uninstall
check "a changed sample has stayed" grep -x num.partitions=5 "$sample"
same "and besides it only the config" "$config" "$(find "$destination" ! -type d ! -path "$sample")"
must "make install with a shared PREFIX" staged install PREFIX=/usr
same "adds one name to the PATH" skiff "$(ls "$destination/usr/bin")"
check "and has Kafka's names in lib/skiff" "$destination/usr/lib/skiff/bin/kafka-storage" random-uuid
matches "a relative PREFIX is refused" 'give absolute paths' "$(staged install PREFIX=here 2>&1)"
matches "so is an unknown PGO" 'give train, reuse or off' "$(staged install PGO=yes 2>&1)"

# shellcheck disable=SC2016 # a variable of make
jobs_of() { echo 'build/flags: ; @echo $(filter -j%,$(MAKEFLAGS))' | quiet_make -C "$root" -f Makefile -f - "$@" || echo failed; }
same "a build uses all cores" "-j$(nproc)" "$(jobs_of build/flags)"
same "unless -j is given" -j1 "$(jobs_of -j1 build/flags)"
prints_nothing "or if clean would run beside it" jobs_of --old-file=clean clean build/flags
