#!/usr/bin/env bash
# The manual builds into a site without a warning, and each of its links leads to a page and a heading.
# shellcheck source=../support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../support/lib.sh"
for tool in mdbook mdbook-mermaid lychee; do command -v "$tool" >/dev/null || skip_all "$tool is not installed"; done

must "the site builds without a warning" lacks 'WARN|ERROR' env SOURCE_URL= "$root/deploy/site/build.py" "$work/site"
same "it has each page of the manual" "$(find "$root/docs" -name '*.md' | wc -l)" \
  "$(find "$work/site" -name '*.html' ! -name 404.html ! -name toc.html | wc -l)"
check "its links lead somewhere" lychee --offline --include-fragments --no-progress --exclude-path 404.html "$work/site"
