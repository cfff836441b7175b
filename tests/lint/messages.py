#!/usr/bin/env python3
"""Finds invented words in the text that users see: help, errors, log lines, descriptions, the dashboard and alerts. Reports in TAP.

Only string literals with a space count as text. Comments, coverage marks, mutants and static assertions are for developers.
"""

import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
USUAL_WORDS = {
    r"mend(s|ed|ing)?": "repair, fix",
    r"strangers?": "unauthenticated client",
    r"questions?|wish(es)?|visits?": "request",
    r"flaws?": "corruption",
    r"offices?": "leadership",
    r"errands?": "shard call",
    r"stand-ins?": "proxy request",
    r"colleagues?": "shard server",
    r"seats?": "connection slot",
    r"relief": "eviction",
    r"lanes?": "thread pool",
    r"chores?": "background job",
    r"ledgers?": "share metadata",
    r"keepers?": "uploader",
    r"patience": "deadline",
    r"doubted": "outcome unknown",
    r"exams?|surveys?|outlooks?": "check, scan, summary",
    r"birth|unborn|founds|founded": "bootstrap",
    r"knock(s|ed)?": "probe",
    r"(node|process|command) (ends|ended|has ended)": "exit",
    r"(ends?|ended|stops?|stopped)( the node|, but not)? in order": "graceful shutdown",
    r"(needs?|lacks?) the rights?": "permission",
    r"(stands?|stood) still": "stall",
}
# Text that stays because programs may depend on it.
FROZEN = {": the coordinator knows of none since it took office."}  # stdout of consumer-groups --describe --verbose

STRING = r'"(?:[^"\\\n]|\\.)*"'
SINGLE_QUOTED = r"'(?:[^'\\\n]|\\.)*'"
COMMENT = r"/\*.*?\*/|//[^\n]*"
INTERNAL_CALL = rf'\b(?:env_mark|MUTANT|_Static_assert|static_assert)\((?:{STRING}|[^"()]|\([^()]*\))*\)'
C_TOKEN = rf"{COMMENT}|{SINGLE_QUOTED}|{INTERNAL_CALL}|(?P<text>{STRING}(?:[\s\\]*{STRING})*)"
JS_TOKEN = rf"{COMMENT}|(?P<text>{STRING}|{SINGLE_QUOTED}|`[^`]*`)"
SCRIPT_TOKEN = rf"(?<!\S)#[^\n]*|(?P<text>{STRING}|{SINGLE_QUOTED})"
SOURCES = [
    *((top, C_TOKEN, ("*.[ch]", "*.def")) for top in ("common", "proto", "controller", "broker")),
    ("broker/http/web", JS_TOKEN, ("*.js",)),
    ("deploy", SCRIPT_TOKEN, ("local-cluster.sh", "monitoring/alerts.yml", "monitoring/dashboard.json")),
]


def find_words(source, token):
    """Yields the line, the invented word and the usual word of each finding."""
    for match in re.finditer(token, source, re.DOTALL):
        text = re.sub(r'"[\s\\]*"', "", (match["text"] or "")[1:-1])
        if " " not in text or text in FROZEN:
            continue
        text = re.sub(r"\\[nt]|\$\{[^}]*\}", " ", text)
        for invented, usual in USUAL_WORDS.items():
            if found := re.search(rf"\b(?:{invented})\b", text, re.IGNORECASE):
                yield source.count("\n", 0, match.start()) + 1, found[0], usual


def check_folder(folder, token, patterns):
    paths = sorted(path for pattern in patterns for path in (ROOT / folder).rglob(pattern))
    if not paths:
        return [f"{folder} has no files to check"]
    return [
        f'{path.relative_to(ROOT)}:{line}: "{word}": the usual word is {usual}'
        for path in paths
        for line, word, usual in find_words(path.read_text(encoding="utf-8"), token)
    ]


def main():
    print(f"1..{len(SOURCES)}")
    status = 0
    for number, (folder, token, patterns) in enumerate(SOURCES, 1):
        problems = check_folder(folder, token, patterns)
        print(f"{'not ok' if problems else 'ok'} {number} - the messages in {folder} use the usual words")
        for problem in problems:
            print(f"# {problem}")
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
