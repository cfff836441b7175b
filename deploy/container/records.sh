# shellcheck shell=bash disable=SC2154
# For image.sh: says which packages the copied files are from, in the places where scanners and people look for that on Debian.

# A sysroot has the same packages as this machine, but may have other versions of them.
record_of() { # PACKAGE
  local record=$SYSROOT/records/$1
  if [[ $SYSROOT && -e $record ]]; then
    cat "$record"
  else
    dpkg-query --status "$1:$(dpkg --print-architecture)" 2>/dev/null || dpkg-query --status "$1"
  fi | grep -E '^(Package|Source|Version|Architecture|Maintainer|Homepage):'
  echo 'Status: install ok installed'
}

source_line_of() { # RECORD
  awk '$1 == "Package:" { name = $2 } $1 == "Version:" { version = $2 } $1 == "Source:" { source = $2; own = $3; gsub(/[()]/, "", own) }
       END { printf "%s %s\n", source ? source : name, own ? own : version }' "$1"
}

# The packages of one source have the same file, so they share it.
add_copyright() { # LAYER PACKAGE
  local file=/usr/share/doc/$2/copyright other
  [[ -e $file ]] || { lacks "$file" "lacks a licence" && return; }
  mkdir -p "$1${file%/*}"
  for other in "$1"/usr/share/doc/*/copyright; do
    if cmp -s "$file" "$other"; then ln "$other" "$1$file" && return; fi
  done
  install -m 644 "$file" "$1$file"
}

add_package_records() { # LAYER OTHER_FILE...
  local package paths name records=$1/var/lib/dpkg/status.d
  mapfile -t paths < <(printf '%s\n' "${copied[@]#"$SYSROOT"}" | sed -E "/^$/d; s|^(/usr)?|*|; s|/$triplet/|/*/|")
  for package in $(dpkg-query --search "${paths[@]}" "${@:2}" 2>/dev/null | grep -oE '^[^ :]+:' | tr -d : | sort -u); do
    mkdir -p "$records"
    record_of "$package" >"$records/$package"
    add_copyright "$1" "$package"
  done
  [[ -d $records ]] || { echo "image.sh: this machine has no dpkg, so the image has no package records and no licences" >&2 && return; }
  install -D -m 644 /etc/os-release "$1/etc/os-release"
  [[ ! -e /etc/debian_version ]] || install -m 644 /etc/debian_version "$1/etc"
  for name in /usr/share/common-licenses/*; do
    if grep -qrF "$name" "$1/usr/share/doc"; then install -D -m 644 "$name" "$1$name"; fi
  done
  # Debian's names without a version, such as GPL, are links, and need no second copy.
  for name in /usr/share/common-licenses/*; do
    if [[ -L $name && -e $1$name && -e $1$(realpath "$name") ]]; then cp -P --remove-destination "$name" "$1$name"; fi
  done
  mkdir -p "$1/usr/share/doc/skiff"
  {
    echo "Besides Skiff, this image has files of the packages in /var/lib/dpkg/status.d, from the distribution in /etc/os-release."
    echo "They were built from the source packages below. Debian's snapshot archive keeps each under its name and version."
    echo "libsnappy and libunistring are linked again from their static archives, without unused code: deploy/container/libraries.sh."
    echo
    for package in "$records"/*; do source_line_of "$package"; done | sort -u
  } >"$1/usr/share/doc/skiff/SOURCES"
}
