#!/usr/bin/env python3
# computes
"""new_files.py in a repository of its own: each linter finds a planted fault in a new file, and none looks at an old file."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CHECK = "tests/lint/new_files.py"
REDUNDANT = "int same(int a) { return a == a; }\n"
UNQUOTED = "#!/bin/sh\necho $1\n"
UNTYPED_PYTHON = "def same(a):\n    return a\n"
UNTYPED_JS = "export function same(a) {\n  return a;\n}\n"
# The linter, a new file, its text, and what the linter must say about it.
FAULTS = [
    ("clang-format-19", "common/format.c", "int  spaced;\n", "clang-format-violations"),
    ("clang-tidy-19", "common/io/tidy.c", '#include "io_only.h"\n' + REDUNDANT, "misc-redundant-expression"),
    ("clang-tidy-19", "tests/unit/tidy.h", '#include "tests_only.h"\nstatic inline ' + REDUNDANT, "misc-redundant-expression"),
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
    ("clang-format-19", "deploy/Format.java", "class  Format {}\n", "clang-format-violations"),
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
OLD_SCRIPTS = ["edited", "moved", "chain0", "first", "second", "reverted", "branch", "staged", "unstaged", "vacated", "deleted"]
failures = 0


def check(name, passed, output):
    global failures
    print(f"{'ok' if passed else 'not ok'} - {name}")
    if not passed:
        failures += 1
        print(re.sub(r"(?m)^", "  ", output))


def sh(command):
    subprocess.run(["sh", "-ec", command], check=True)


def commit(command):
    sh(f"{command}; git add -A; git commit -qm step")


def write(path, text):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(text)


def write_script(name):
    write(f"{name}.sh", UNQUOTED + "".join(f"echo {name} {i} {name * 9}\n" for i in range(20)))


def rewrite_quarter(quarter, path):
    return f"sed -i '{3 + 5 * quarter},{7 + 5 * quarter}s/^echo .*/echo part {quarter} is quite different from what it was/' {path}"


def lint(**variables):
    done = subprocess.run([sys.executable, CHECK, "base"], env=os.environ | variables, stdout=subprocess.PIPE, text=True)
    return done.returncode, done.stdout


def make_base():
    for path in (CHECK, "tests/lint/eslint.config.cjs", ".clang-format", ".clang-tidy", ".shellcheckrc", ".ruff.toml", ".gitignore"):
        write(path, (ROOT / path).read_text())
    for path, text in OLD.items():
        write(path, text)
    for name in OLD_SCRIPTS:
        write_script(name)
    write("build/inc/common.io/io_only.h", "")
    write("build/inc/tests/tests_only.h", "")
    write("build/inc/common/common/old.h", OLD["common/old.h"])
    commit("git init -qb main; git config user.name test; git config user.email test@example.org")
    sh("git tag base")


def move_old_files():
    commit(f"mv moved.sh tests/moved.sh; {rewrite_quarter(0, 'edited.sh')}")
    for step in range(4):
        commit(f"mv chain{step}.sh chain{step + 1}.sh; {rewrite_quarter(step, f'chain{step + 1}.sh')}")
    commit("mv second.sh third.sh; mv first.sh second.sh")
    commit("rm reverted.sh")
    commit("git revert -n HEAD")
    commit("git checkout -qb side; mv branch.sh branch1.sh")
    commit("; ".join(rewrite_quarter(quarter, "branch1.sh") for quarter in range(4)))
    commit("git checkout -q main; mv vacated.sh elsewhere.sh; rm deleted.sh")
    sh("git merge -q --no-edit side")
    write_script("added")
    write("vacated.sh", UNQUOTED)
    write("deleted.sh", UNQUOTED)
    commit("cp edited.sh copy.sh")
    commit("mv added.sh added1.sh")
    sh("git mv staged.sh staged1.sh; mv unstaged.sh unstaged1.sh")
    sh("; ".join(rewrite_quarter(quarter, "staged1.sh") for quarter in range(4)))


def test_linters():
    for path, text in [*CLEAN.items(), *(fault[1:3] for fault in FAULTS)]:
        write(path, text)
    before = subprocess.check_output(["git", "status", "--porcelain"])
    status, output = lint()
    check("the index and the work tree stay as they are", subprocess.check_output(["git", "status", "--porcelain"]) == before, output)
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
    if "# SKIP" in results["shellcheck"]:
        print("ok - moves # SKIP shellcheck is not installed")
        return
    reported = set(re.findall(r"(?m)^  (\S+\.sh):", results["shellcheck"]))
    new = {"tests/new.sh", "added1.sh", "copy.sh", "vacated.sh", "deleted.sh"}
    check("an old file stays old: edited, moved, both over many commits, merged, or not yet committed", reported <= new, output)
    check("a new file stays new: moved, copied from an old one, or at a path that an old one has left", reported >= new, output)


def test_skips():
    write("build/bin/.keep", "")
    os.symlink(shutil.which("git"), "build/bin/git")
    _, output = lint(PATH=os.path.abspath("build/bin"), XDG_CACHE_HOME=os.path.abspath("build/bin"))
    linters = {fault[0] for fault in FAULTS}
    check("a linter that is missing is a skip", output.count("# SKIP") == output.count("ok - ") == len(linters), output)
    sh('git clone -q --depth 1 "file://$PWD" build/shallow')
    os.chdir("build/shallow")
    _, output = lint()
    check("a shallow clone is a skip", output.startswith("1..0 # SKIP"), output)
    shutil.rmtree(".git")
    _, output = lint()
    check("a source archive inside another repository is a skip", output.startswith("1..0 # SKIP"), output)


for variable in [name for name in os.environ if name.startswith("GIT_")]:
    del os.environ[variable]
os.environ["GIT_CONFIG_GLOBAL"] = os.devnull
with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    make_base()
    move_old_files()
    test_linters()
    test_skips()
sys.exit(1 if failures else 0)
