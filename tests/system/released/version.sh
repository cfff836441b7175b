#!/usr/bin/env bash
# A build tells its release and its commit, also when it is made from a source archive.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "the version is Skiff's"
plain_make() { env -u MAKEFLAGS -u MFLAGS make --no-print-directory MODE=release -C "$@"; }
compiled() { plain_make "$root" -n all "$@" | sed -n 's/.* -c -o [^ ]* //p' | grep -vx common/version.c; }

version=$("$skiff" --version)
version=${version#skiff }
matches "--version" '^[0-9]+\.[0-9]+\.[0-9]+(-(alpha|beta|rc)\.[0-9]+)?(\+[0-9a-f]{7})?$' "$version"
start_cluster 1 --set admin.http.listener=127.0.0.1:0
check "node list tells the same" shows " ${version/+/[+]} " "$skiff" node list --bootstrap-server "$bootstrap"
http=$(http_of 0)
exec {page}<>"/dev/tcp/${http/://}"
printf 'GET /metrics HTTP/1.0\r\n\r\n' >&"$page"
check "and so do the metrics" grep -F "skiff_build_info{version=\"$version\"" <&"$page"

check "a new commit compiles the version" shows ' common/version.c$' plain_make "$root" -n all COMMIT=0000000
same "and nothing else" "$(compiled)" "$(compiled COMMIT=0000000)"

if [[ -e $root/.git ]] && commit=$(git -C "$root" rev-parse HEAD); then
  expected=${version%+*}+${commit:0:7}
  same "a clone knows its commit" "$expected" "$(plain_make "$root" version)"
  git init -q "$work/other" && git -C "$root" archive --prefix=source/ HEAD | tar -x -C "$work/other"
  same "so does a source archive, even inside another repository" "$expected" "$(plain_make "$work/other/source" version)"
  cp "$root/common/commit.txt" "$work/other/source/common"
  same "copied files claim no commit" "${version%+*}" "$(plain_make "$work/other/source" version)"
else
  skip "a source archive knows its commit" "this is no clone"
fi
