# shellcheck shell=bash disable=SC2154
# The engine cannot pull debian:12-slim or reach a mirror. This makes a minimal Debian with a repository inside, for the Dockerfile's apt.

download_debs() { # ROOT ARCHITECTURE PACKAGE...: with all that they depend on
  local state=$1/tmp/$2 apt
  mkdir -p "$state"/{lists,archives}/partial "$1/packages" && touch "$state/status"
  apt=(apt-get -qq -o "APT::Architecture=$2" -o "APT::Architectures=$2" -o "Dir::State=$state" -o "Dir::State::status=$state/status"
    -o "Dir::Cache=$state")
  "${apt[@]}" update && "${apt[@]}" install --download-only --no-install-recommends "${@:3}" &&
    mv "$state"/archives/*.deb "$1/packages" && rm -r "$state"
}

make_debian_base() { # ROOT OTHER_ARCHITECTURE
  local packages libraries release mirror
  read -ra packages < <(sed -nE 's/^(build|image)=\((.*)\)/\2/p' "$here/../../../deploy/deps.sh" | xargs)
  mapfile -t libraries < <(printf '%s\n' "${packages[@]}" | grep lib)
  packages+=(clang-22)
  [[ $(cat "$1/packages/wanted") != "${packages[*]}" ]] || return 0
  # shellcheck disable=SC2016 # apt's fields
  read -r release mirror < <(apt-get indextargets --format '$(CODENAME) $(REPO_URI)' 'Label: Debian')
  rm -rf "$1"
  unshare --mount debootstrap --variant=minbase "$release" "$1" "$mirror" &&
    download_debs "$1" "$(dpkg --print-architecture)" "${packages[@]}" "crossbuild-essential-$2" &&
    download_debs "$1" "$2" "${libraries[@]}" check bash busybox tini &&
    env -C "$1/packages" dpkg-scanpackages --multiversion . >"$1/packages/Packages" || return
  rm -rf "$1"/var/{cache/apt/archives/*.deb,lib/apt/lists/*}
  echo force-unsafe-io >"$1/etc/dpkg/dpkg.cfg.d/no-sync"
  echo 'deb [trusted=yes] copy:/packages ./' >"$1/etc/apt/sources.list"
  echo "${packages[*]}" >"$1/packages/wanted"
}
