# shellcheck shell=bash
# A root file system, $bare, that has only one language and the built packages. Its only network is a loopback interface of its own.
# shellcheck source=tests/support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
suites=$root/tests/system/packages
bare=$work/root
export dist=/dist # as the manual calls it
mounts=("$root/build/dist:$dist" /proc /dev/{null,random,urandom})

need() { for tool; do command -v "$tool" >/dev/null || skip_all "$tool is not installed"; done; }
fetch() { "$@" >"$work/fetch.log" 2>&1 || { tail "$work/fetch.log"; skip_all "$1 cannot fetch the libraries"; }; }
manual_block() { page_block docs/use/testing.md "$1"; }
as_the_manual_says() { eval "$(manual_block "$1" | sed '$!s/[^\\]$/& \&\&/')"; } # TEXT: runs its block, up to the first failure

add_libraries() { # PROGRAM...: what these link, and the parts of glibc that native modules expect
  local libc
  libc=$(ldd "$1" | grep -o '/\S*/libc\.so\.6')
  # Only the loader's cache knows the libraries outside the standard folders, such as those of a newer compiler.
  { ldd "$@" | grep -oP '\s\K/\S+'; ls "${libc%/*}"/lib{dl,m,pthread,rt}.so.* /etc/ld.so.cache; } | sort -u | xargs cp --parents -t "$bare"
}

add_java() { # sets $jdk
  jdk=$(realpath "$(command -v javac)")
  jdk=${jdk%/bin/javac}
  mapfile -t -O ${#mounts[@]} mounts < <(echo "$jdk"; compgen -G '/etc/java-*') # Debian keeps the JDK's configs there
  add_libraries "$jdk"/{bin/java,lib/server/libjvm.so,lib/libzip.so}
}

enter_root() { # ROOT SOURCE[:TARGET]... -- COMMAND...
  local folder=$1 target
  while shift && [[ $1 != -- ]]; do
    target=$folder${1#*:}
    if [[ -d ${1%:*} ]]; then mkdir -p "$target"; else install -D /dev/null "$target"; fi
    mount --rbind -o ro "${1%:*}" "$target"
  done
  ip link set lo up
  exec env -i HOME=/app PATH=/bin ${SKIFF_BINARY:+"SKIFF_BINARY=$SKIFF_BINARY"} "$(command -v unshare)" --root "$folder" --wd /app "$@"
}
in_root() { unshare --mount --net bash -ec "$(declare -f enter_root); enter_root \"\$@\"" - "$bare" "${mounts[@]}" -- "$@"; }

nothing_is_left() {
  local process
  for process in /proc/[0-9]*; do [[ ! $process/root -ef $bare ]] || return 1; done
  ! compgen -G "$bare/tmp/*skiff*"
}

# Each language has tests that pass, one that fails, and one that kills its runner. The script's run_tests() gets that word.
check_suite() { # REGEX for the summary of those that pass
  local output
  check "the tests pass" run_tests passing && matches "all of them have run" "$1" "$(<"$work/output")"
  check "they leave no process and no file" await 10 nothing_is_left
  output=$(run_tests failing 2>&1)
  same "a test whose fault is not hit fails" 1 $?
  matches "and says so" "the fault was never hit" "$output"
  matches "it shows the broker's warnings" "Kafka broker warnings.*node 0: .*WARN.*colour" "$output"
  run_tests killed &>"$work/killed.log"
  same "a runner is killed, with a paused node" 137 $?
  check "it leaves no process and no file" await 10 nothing_is_left
}

need ip
unshare --mount --net true || skip_all "it needs root, for namespaces"
unset SKIFF_BINARY
mkdir -p "$bare"/{app,tmp}
# With `make check-packages BINARIES=build/release/skiff`, the packed program needs this machine's libraries.
for packed in "$root"/build/dist/skiff-linux-*; do
  [[ $(ldd "$packed" 2>&1) == *libc.so.6* ]] || continue
  add_libraries "$packed"
  mounts+=("/usr/lib/$(uname -m)-linux-gnu") # those that it loads on first use
done
cp -r "$suites/$scenario/." "$bare/app"
