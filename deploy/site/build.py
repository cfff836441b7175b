#!/usr/bin/env python3
"""build.py FOLDER: builds the manual into a static site with search. mdBook does the work, on a copy of docs/.

The site's table of contents is that of docs/README.md. Links to the source lead below $SOURCE_URL, and without it they are plain text.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
LINK = re.compile(r"\[([^\[\]]+)\]\(([^):#]+)(#[^)]*)?\)")
BOOK = """
[book]
title = "The Skiff manual"

[output.html]
no-section-label = true
smart-punctuation = false  # it would join the hyphens of options
print.enable = false
"""


def title_of(page: Path) -> str:
    return next(line[2:] for line in page.read_text().splitlines() if line.startswith("# "))


def list_contents() -> Iterator[str]:
    yield "[Contents](README.md)\n"
    for line in (DOCS / "README.md").read_text().splitlines():
        if line.startswith("## "):
            yield f"\n{line[1:]}\n"
        for _, path, _ in LINK.findall(line):
            if not path.startswith("../"):
                yield f"- [{title_of(DOCS / path)}]({path})"


def with_links_for_site(page: Path) -> str:
    source_url = os.environ.get("SOURCE_URL", "").rstrip("/")

    def rewrite(link: re.Match[str]) -> str:
        text, path, anchor = link.groups("")
        target = (page.parent / path).resolve()
        if target.is_relative_to(DOCS):
            return link[0]
        return f"[{text}]({source_url}/{target.relative_to(ROOT)}{anchor})" if source_url else text

    return LINK.sub(rewrite, page.read_text())


def build(site: Path, book: Path) -> None:
    pages = shutil.copytree(DOCS, book / "src")
    for page in DOCS.rglob("*.md"):
        (pages / page.relative_to(DOCS)).write_text(with_links_for_site(page))
    (pages / "SUMMARY.md").write_text("\n".join(list_contents()))
    (book / "book.toml").write_text(BOOK)
    subprocess.run(["mdbook-mermaid", "install", book], check=True, stderr=subprocess.DEVNULL)
    subprocess.run(["mdbook", "build", book, "--dest-dir", site.resolve()], check=True)


if __name__ == "__main__":
    if len(sys.argv) != 2:  # noqa: PLR2004
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as folder:
        build(Path(sys.argv[1]), Path(folder))
