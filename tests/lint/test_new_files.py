#!/usr/bin/env python3
# computes
"""new_files.py in a tree of its own, without git history: each linter finds a planted fault in a new file, and none in an old one."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CHECK = "tests/lint/new_files.py"
COPIED = (CHECK, "tests/lint/files.sh")
OLD_FILES = "tests/lint/old_files.txt"
REDUNDANT = "int same(int a) { return a == a; }\n"
UNQUOTED = "#!/bin/sh\necho $1\n"
UNTYPED_PYTHON = "def same(a):\n    return a\n"
UNTYPED_JS = "export function same(a) {\n  return a;\n}\n"
# The linter, a new file, its text, and what the linter must say about it.
FAULTS = [
    ("clang-format-22", "common/format.c", "int  spaced;\n", "clang-format-violations"),
    ("clang-tidy-22", "common/io/tidy.c", '#include "io_only.h"\n' + REDUNDANT, "misc-redundant-expression"),
    ("clang-tidy-22", "tests/unit/tidy.h", '#include "tests_only.h"\nstatic inline ' + REDUNDANT, "misc-redundant-expression"),
    ("shellcheck", "tests/new.sh", UNQUOTED, "SC2086"),
    ("shellcheck", "deploy/a shell script", UNQUOTED, "SC2086"),
    ("ruff", "tests/unused.py", "import os\n", "F401"),
    ("ruff", "tests/python-script", "#!/usr/bin/env python3\nimport os\n", "F401"),
    ("mypy", "deploy/untyped.py", UNTYPED_PYTHON, "no-untyped-def"),
    ("mypy", "tests/support/runner/untyped.py", UNTYPED_PYTHON, "no-untyped-def"),
    ("eslint", "tests/undefined.js", "nowhere();\n", "no-undef"),
    ("eslint", "tests/node-script", "#!/usr/bin/env node\nlet unused;\n", "no-unused-vars"),
    ("hadolint", "Dockerfile", "FROM debian\n", "DL3006"),
    ("yamllint", "deploy/twice.yaml", "a: 1\na: 2\n", "key-duplicates"),
    ("actionlint", ".github/workflows/jobless.yml", "'on': push\n", '"jobs" section is missing'),
    ("tsc", "broker/untyped.js", UNTYPED_JS, "TS7006"),
    ("tsc", "deploy/types.d.ts", "export const a: Nowhere;\n", "TS2304"),
    ("clang-format-22", "deploy/Format.java", "class  Format {}\n", "clang-format-violations"),
    ("gofmt", "deploy/format.go", "package  format\n", "not formatted"),
]
CLEAN = {
    "common/clean.c": '#include "common/old.h"\n',
    "deploy/clean.py": "import old\n\nprint(old.__name__)\n",
    "broker/clean.js": "import { same } from './old.js';\n\nsame(1);\n",
    "tests/plain.py": UNTYPED_PYTHON,
    "tests/plain.js": UNTYPED_JS,
}
OLD = {
    "common/old.h": "static  inline " + REDUNDANT,
    "deploy/old.py": "import os\n" + UNTYPED_PYTHON,
    "broker/old.js": "nowhere();\n" + UNTYPED_JS,
}
failures = 0


def check(name, passed, output):
    global failures
    print(f"{'ok' if passed else 'not ok'} - {name}")
    if not passed:
        failures += 1
        print(re.sub(r"(?m)^", "  ", output))


def write(path, text):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(text)


def lint(**variables):
    done = subprocess.run([sys.executable, CHECK], env=os.environ | variables, stdout=subprocess.PIPE, text=True)
    return done.returncode, done.stdout


def make_tree():
    for path in (*COPIED, "tests/lint/eslint.config.cjs", ".clang-format", ".clang-tidy", ".shellcheckrc", ".ruff.toml", ".gitignore"):
        write(path, "")
        shutil.copy(ROOT / path, path)
    write(OLD_FILES, "\n".join([*OLD, *COPIED, "tests/lint/eslint.config.cjs"]))
    for path, text in OLD.items():
        write(path, text)
    write("build/inc/common.io/io_only.h", "")
    write("build/inc/tests/tests_only.h", "")
    write("build/inc/common/common/old.h", OLD["common/old.h"])


def test_linters():
    for path, text in [*CLEAN.items(), *(fault[1:3] for fault in FAULTS)]:
        write(path, text)
    status, output = lint()
    results = {found[1]: found[0] for found in re.finditer(r"(?m)^(?:not )?ok - ([\w-]+).*\n(?:  .*\n)*", output)}
    for tool, path, _, finding in FAULTS:
        name, result = f"{tool} finds {finding} in {path}", results[tool]
        if "# SKIP" in result:
            print(f"ok - {name} # SKIP {result.partition('# SKIP ')[2].strip()}")
        else:
            found = re.search(rf"{re.escape(path)}\s*.*{finding}", result)
            check(name, status == 1 and result.startswith("not ok") and found, result)
    check("clean new files pass, and tests need no types", not any(path in output for path in CLEAN), output)
    check("old files that new ones include are not reported", not any(path in output for path in OLD), output)


def test_without_linters():
    write("build/bin/.keep", "")
    for program in "git", "bash", "dirname", "mktemp", "rm":
        os.symlink(shutil.which(program), f"build/bin/{program}")
    bare = {"PATH": os.path.abspath("build/bin"), "XDG_CACHE_HOME": os.path.abspath("build/bin")}
    status, output = lint(**bare)
    check("a linter that is missing is a skip", status == 0 and output.count("# SKIP") == len({fault[0] for fault in FAULTS}), output)
    os.remove("deploy/old.py")
    status, output = lint(**bare)
    check("a deleted file must leave the list", status == 1 and "deploy/old.py does not exist" in output, output)
    write(OLD_FILES, "\n".join(OLD.keys() - {"deploy/old.py"}))
    write(CHECK, re.sub(r"OLD_FILES_MAX = \d+", "OLD_FILES_MAX = 1", Path(CHECK).read_text()))
    status, output = lint(**bare)
    check("the list cannot grow", status == 1 and "the list has grown" in output, output)


with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    make_tree()
    test_linters()
    test_without_linters()
sys.exit(1 if failures else 0)
