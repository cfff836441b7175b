#!/usr/bin/env bash
# pip and npm sort this tree's version after 0.2.0, and a prerelease before its release. packages/java.sh asks Maven, and
# install/package.sh asks dpkg.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
cd "$root" || exit 1
release=$(sed -n 's/^RELEASE := //p' Makefile)
final=${release%-*}

in_order() { # FORMAT VERSION IS-LOWER
  check "$1: $2 comes after 0.2.0" "$3" 0.2.0 "$2"
  [[ $release == "$final" ]] || check "$1: and before $final" "$3" "$2" "$final"
}
is_lower_for_pip() {
  python3 -c 'import sys; from pip._vendor.packaging.version import Version; sys.exit(Version(sys.argv[1]) >= Version(sys.argv[2]))' "$@"
}
is_lower_for_npm() { node -e 'process.exit(require(process.argv[1]).lt(process.argv[2], process.argv[3]) ? 0 : 1)' "$semver" "$@"; }

same "the chart has the version" "$release $release" "$(sed -nE 's/^(version|appVersion): //p' deploy/helm/skiff/Chart.yaml | xargs)"
same "so have the packages in the manual" "$release" \
  "$(grep -ohP '(skiff(-kafka)?[-:]|skifftest(-|@v))\K\d+\.\d+\.\d+(-\w+\.\d+)?' docs/use/testing.md docs/operate/kubernetes.md | sort -u)"

PATH=${XDG_CACHE_HOME:-~/.cache}/skiff/linters/python/bin:$PATH # Debian's Python has pip only in a virtual environment
if python3 -c 'import pip' 2>/dev/null; then
  must "a wheel is built" python3 deploy/testing/python/backend.py LICENSE any "$work"
  in_order wheel "$(basename "$work"/*.whl | cut -d- -f2)" is_lower_for_pip
else
  skip "wheel" "pip is not installed"
fi

# Helm and Go follow semantic versioning, as npm does.
if npm=$(command -v npm); then
  semver=$(node -p 'require("module").createRequire(process.argv[1]).resolve("semver")' "$(realpath "$npm")")
  in_order npm "$release" is_lower_for_npm
else
  skip "npm" "npm is not installed"
fi
