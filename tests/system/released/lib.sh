# Sourced by the scripts in this folder, after tests/support/lib.sh or instead of it (then `root` and `tools` are set).

# What releases stored: COMMIT.tar.gz or COMMIT-NAME.tar.gz, and beside each a .txt with what the clients of that release saw.
golden=$root/tests/system/released/data
# The only release whose program the tests run: 0.3.0.
last_release=2352b8b1

# Builds a released commit from this checkout's own history, once, and sets `released` to its program.
# The status is 1, with the reason in `why_not`, where the history does not have it. A build that fails ends the script.
build_released() { # COMMIT
  local folder=$root/build/released/$1
  released=$folder/build/release/skiff
  why_not="git does not know commit $1 here (a shallow clone, or no clone)"
  [[ -e $folder/built ]] || git -C "$root" cat-file -e "$1^{commit}" 2>/dev/null || return 1
  mkdir -p "$root/build/released"
  (
    flock 9
    [[ ! -e $folder/built ]] || exit 0
    rm -rf "$folder" && mkdir "$folder" && git -C "$root" archive "$1" | tar -x -C "$folder" || exit
    # Without optimization it compiles in a third of the time, and no test measures it. Its rint() then comes from libm.
    env -u MAKEFLAGS -u MFLAGS make -C "$folder" -j"$(nproc)" MODE=release WERROR= CFLAGS='-O0 -g0 -w -U_FORTIFY_SOURCE -Wl,--no-as-needed -lm' \
      build/release/skiff >"$folder/make.log" 2>&1 && touch "$folder/built"
  ) 9>"$folder.lock" || { echo "not ok - commit $1 does not build: $folder/make.log"; exit 1; }
}

# Prints what clients see of a cluster: for each partition the first and last offset, the number of records, and a checksum over offsets,
# times, keys, values and headers; then the offsets that groups have committed.
print_contents() { # BOOTSTRAP
  local topic count partition records group
  kcat -b "$1" -L | sed -n 's/^  topic "\([^"]*\)" with \([0-9]*\) partitions:.*/\1 \2/p' | grep -v '^__' | LC_ALL=C sort |
    while read -r topic count; do
      for ((partition = 0; partition < count; partition++)); do
        records=$(kcat -q -b "$1" -C -e -Z -t "$topic" -p "$partition" -o beginning -X check.crcs=true -X fetch.wait.max.ms=10 -f '%o %T %K %S %k %s %h\n')
        awk -v name="$topic $partition" -v sum="$(sha256sum <<<"$records" | cut -c1-32)" \
          'NR == 1 { first = $1 } $1 ~ /^[0-9]+$/ { last = $1 } END { print name, first "-" last, NR, sum }' <<<"$records"
      done
    done
  for group in readers "other group"; do "$tools/group-watch" offsets "$1" "$group" | LC_ALL=C sort | sed "s/^/$group: /"; done
}
