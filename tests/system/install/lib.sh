# shellcheck shell=bash disable=SC2034
# Sourced by the tests of this folder, which try what `make install`, `dist`, `deb` and `image` make.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
command -v kcat >/dev/null || skip_all "kcat is not installed"
arch=$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')

built() { find "$root/build/dist" -name "$1"; }
host() { "$root/tests/system/ansible/hosts.sh" on 1 "$@"; }
quiet_make() { MAKEFLAGS='' make --silent --no-print-directory MODE=release "$@"; }
# FOLDER COMMANDS [ARGUMENT]: runs commands of the manual there. Each make gets the argument.
# shellcheck disable=SC2016 # for the inner shell
build_with() { MAKEFLAGS='' env -C "$1" argument="${3:-}" bash -ec 'make() { command make -s MODE=release ${argument:+"$argument"} "$@"; }; '"$2"; }

# The whole archive, uncompressed. The limit is for Debian 12, the Dockerfile's base: later libraries are larger.
check_image_size() { # ARCHIVE
  local bytes limit_mb=40
  bytes=$(stat -c %s "$1")
  ! grep -qs '^12\.' /etc/debian_version || limit_mb=32
  check "the image is under $limit_mb MB: $bytes bytes" test "$bytes" -lt $((limit_mb * 1000000))
}

# ADDRESS [host]: with kcat on this machine, or on the host. The node loads snappy on first use, so a missing library shows here.
records() { seq -f 'record %g' 100; }
produce() { records | "${@:2}" timeout 60 kcat -b "$1" -P -t kept -z snappy; }
has_records() { diff <(records) <("${@:2}" timeout 60 kcat -b "$1" -C -t kept -e -q); }

start_node() { # COMMAND...: the program, and what runs it; sets `address`
  local output
  exec {output}< <(cd / && exec "$@" server --port 0 --print-bootstrap --override "log.dirs=$work/data" 2>>"$work/log")
  background=($!)
  read -r -t 120 -u "$output" address || { not_ok "$* starts"; cat "$work/log"; exit 1; }
}
stop_node() { kill "${background[0]}" && wait "${background[0]}" && background=(); }
