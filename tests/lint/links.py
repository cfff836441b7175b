#!/usr/bin/env python3
"""Every link leads to a file and a heading. So does every `docs/PAGE.md#heading` in messages, alerts and comments. Reports in TAP.

    links.py [FOLDER]      the source tree, or an installed copy of the manual
"""

import os
import re
import sys
from pathlib import Path

MENTION = re.compile(r"\bdocs/(?!PAGE)[\w/.-]+\.md(?:#[\w-]+)?")


def without_code(page):
    return re.sub(r"(?ms)^ *```.*?^ *```$|<!--.*?-->", "", page.read_text(encoding="utf-8"))


def anchors_of(page):
    return {re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-") for heading in re.findall(r"(?m)^#+ (.*)", without_code(page))}


def leads_somewhere(page, link):
    path, _, anchor = link.partition("#")
    target = page.parent / path if path else page
    return target.exists() and (not anchor or anchor in anchors_of(target))


def report(title, links):
    broken = [f"{file}: {link}" for file, base, link in links if not leads_somewhere(base, link)]
    is_good = bool(links) and not broken
    print(f"{'ok' if is_good else 'not ok'} - {len(links)} {title} lead to a file and a heading", *broken, sep="\n  ")
    return is_good


def main():
    os.chdir(sys.argv[1] if len(sys.argv) > 1 else Path(__file__).resolve().parents[2])
    tops = [path for path in Path().iterdir() if path.name not in ("build", ".git")]
    files = sorted(path for top in tops for path in [top, *top.rglob("*")] if path.is_file())
    pages = [file for file in files if file.suffix == ".md"]
    links = [(page, page, link) for page in pages for link in re.findall(r"\]\(([^):]+)\)", without_code(page))]
    mentions = [(file, Path("README.md"), link) for file in files for link in MENTION.findall(file.read_text("utf-8", "replace"))]
    return 0 if all([report("links", links), report("mentions of the manual", mentions)]) else 1


if __name__ == "__main__":
    sys.exit(main())
