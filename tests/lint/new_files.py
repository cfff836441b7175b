#!/usr/bin/env python3
# computes
"""Runs the linters on every file that the commit BASE did not have, committed or not. Reports in TAP, one test for each linter.

    new_files.py [BASE]

A file of BASE stays old through every move that git sees as a rename: at least half of it is unchanged in the commit that moves it.
clang-tidy needs build/inc and build/gen, which `make lint-new` makes. LINT_QUICK=1 leaves out its path-sensitive analyzer, which takes
two thirds of its time.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

BASE = "af3dc46a"
LINTERS = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "skiff/linters"  # deploy/deps.sh fills it
NODE_MODULES = LINTERS / "node/node_modules"
SUFFIXES = {".c": "c", ".h": "c", ".sh": "shell", ".bash": "shell", ".py": "python", ".js": "js", ".mjs": "js", ".cjs": "js"}
SUFFIXES |= {".ts": "ts", ".java": "java", ".go": "go"}
SHEBANGS = {"shell": rb"#!.*\b(ba|da)?sh\b", "python": rb"#!.*\bpython", "js": rb"#!.*\bnode"}
DIFF = ["--raw", "-z", "--no-abbrev", "-B", "-M", "-l0"]  # -B: a file may move to a path that another one leaves
CHANGE = re.compile(r":\d+ \d+ (\w+) (\w+) (?:([RC])\d*\0([^\0]+)|([A-Z])\d*)\0([^\0]+)\0")


def git(*arguments: str, **variables: str) -> str:
    return os.fsdecode(subprocess.check_output(["git", *arguments], env=os.environ | variables))


def list_diffs(base: str) -> list[str]:
    """One diff for each commit after `base`, one for the index, and one for the work tree with its untracked files."""
    commits = git("log", "--reverse", "--topo-order", "--format=%x01", *DIFF, f"{base}..HEAD").split("\x01")
    with tempfile.TemporaryDirectory() as folder:
        index = shutil.copy2(git("rev-parse", "--git-path", "index").strip(), folder)
        git("add", "--intent-to-add", "--ignore-removal", ".", GIT_INDEX_FILE=index)
        return [*commits, git("diff", "--cached", *DIFF), git("diff", *DIFF, GIT_INDEX_FILE=index)]


def list_new_files(base: str) -> list[str]:
    old = set(git("ls-tree", "-rz", "--name-only", base).split("\0"))
    deleted_blobs = set()  # an old file that comes back unchanged, as in a revert, is still old
    for diff in list_diffs(base):
        left, arrived = set(), set()
        for blob_before, blob_after, move, source, status, path in CHANGE.findall(diff):
            if move:
                left |= {path, source} if move == "R" else {path}
                if source in old:
                    arrived.add(path)
            elif status == "D" and path in old:
                left.add(path)
                deleted_blobs.add(blob_before)
            elif status == "A" and blob_after in deleted_blobs:
                arrived.add(path)
        old = (old - left) | arrived
    present = set(git("ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0"))
    return sorted(path for path in present - old if os.path.isfile(path) and not os.path.islink(path))


def language_of(path: str) -> str | None:
    if language := SUFFIXES.get(Path(path).suffix):
        return language
    with open(path, "rb") as file:
        first_line = file.readline(200)
    return next((language for language, shebang in SHEBANGS.items() if re.match(shebang, first_line)), None)


def needs_types(path: str) -> bool:
    return not path.startswith("tests/") or path.startswith(("tests/run.py", "tests/support/runner/"))


def findings_of(*command: str, **variables: str) -> str:
    """Empty if the command succeeds, and never empty if it fails."""
    done = subprocess.run(command, env=os.environ | variables, capture_output=True, text=True, errors="replace")
    return f"{done.stdout}{done.stderr}".strip() + "\n" if done.returncode else ""


def run_clang_format(tool: str, files: list[str]) -> str:
    return findings_of(tool, "--dry-run", "-Werror", *files)


def include_flags(path: str) -> list[str]:
    """What the Makefile lets the file's folder include."""
    if path.startswith("tests/"):
        return ["-Ibuild/inc/tests"]
    if path.startswith("deploy/"):
        return ["-Ibuild/inc/common", "-iquote", "."]
    folder = os.path.dirname(path)
    return ["-Ibuild/inc/" + folder.replace("/", ".")]


def run_clang_tidy(tool: str, files: list[str]) -> str:
    """A new header is checked as a file of its own, so no header needs to be reported where it is included."""
    flags = ["-xc", "-std=c23", "-D_GNU_SOURCE", "-Ibuild/gen"]
    flags += ["-Xclang", "-analyzer-config", "-Xclang", "max-nodes=10000"]  # the full depth, as in `make lint`, takes 5 s a file
    checks = ["--checks=-clang-analyzer-*"] if os.environ.get("LINT_QUICK") else []

    def check(path: str) -> str:
        return findings_of(tool, "--quiet", *checks, "--header-filter=^$", path, "--", *flags, *include_flags(path))

    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        return "".join(pool.map(check, files))


def run_shellcheck(tool: str, files: list[str]) -> str:
    return findings_of(tool, "--format=gcc", *files)


def run_gofmt(tool: str, files: list[str]) -> str:
    """Its status is 0 even if it lists files."""
    done = subprocess.run([tool, "-l", *files], capture_output=True, text=True)
    return done.stderr + done.stdout.replace("\n", ": not formatted\n")


def run_ruff(tool: str, files: list[str]) -> str:
    return findings_of(tool, "check", "--no-cache", "--output-format=concise", *files)


def import_root(path: str) -> str:
    folder = Path("tests") if path.startswith("tests/") else Path(path).parent
    while folder.name and (folder / "__init__.py").exists():
        folder = folder.parent
    return str(folder)


def run_mypy(tool: str, files: list[str]) -> str:
    """One run for each folder that imports start from: two folders may have modules of the same name."""
    flags = ["--strict", "--python-version=3.11", "--follow-imports=silent", "--explicit-package-bases", "--scripts-are-modules"]
    return "".join(
        findings_of(tool, *flags, "--cache-dir=build/mypy", *(path for path in files if import_root(path) == root), MYPYPATH=root)
        for root in sorted(set(map(import_root, files)))
    )


def run_eslint(tool: str, files: list[str]) -> str:
    return findings_of(tool, "--config", "tests/lint/eslint.config.cjs", "--max-warnings=0", *files, NODE_PATH=str(NODE_MODULES))


def run_tsc(tool: str, files: list[str]) -> str:
    """tsc also checks the old files that a new one imports. Those findings are dropped."""
    flags = "--allowJs --checkJs --strict --noEmit --skipDefaultLibCheck --target es2022 --module preserve"
    flags += " --moduleDetection force --types node"
    output = findings_of(tool, *flags.split(), "--typeRoots", str(NODE_MODULES / "@types"), *files)
    findings = re.split(r"(?m)^(?=\S)", output)
    return "".join(text for text in findings if not (place := re.match(r"(.+?)\(\d+,\d+\): ", text)) or place[1] in files)


def run_hadolint(tool: str, files: list[str]) -> str:
    return findings_of(tool, "--no-color", "--ignore=DL3008", *files)  # Debian's mirrors keep no old versions to pin


def run_yamllint(tool: str, files: list[str]) -> str:
    rules = "{extends: default, rules: {document-start: disable, line-length: {max: 140}}}"
    return findings_of(tool, "--strict", "--format=parsable", "--config-data", rules, *files)


def run_actionlint(tool: str, files: list[str]) -> str:
    return findings_of(tool, "-no-color", "-oneline", *files)


def reason_to_skip(tool: str | Path) -> str | None:
    name = Path(tool).name
    if not shutil.which(tool):
        return f"{name} is not installed (deploy/deps.sh tests)"
    if name == "eslint":  # Debian 12 has Node 18
        version = subprocess.check_output(["node", "--version"], text=True).strip()
        if [int(number) for number in re.findall(r"\d+", version)] < [20, 19]:
            return f"eslint needs Node 20.19 or later, and this is {version}"
    return None


def report(tool: str | Path, run: Callable[[str, list[str]], str], files: list[str]) -> bool:
    name = Path(tool).name
    if reason := reason_to_skip(tool):
        print(f"ok - {name} # SKIP {reason}")
        return True
    findings = run(str(tool), files) if files else ""
    print(f"{'not ok' if findings else 'ok'} - {name}: {len(files)} new files", flush=True)
    for line in findings.splitlines():
        print(f"  {line}")
    return not findings


def main() -> int:
    os.chdir(Path(__file__).resolve().parents[2])
    base = sys.argv[1] if len(sys.argv) > 1 else BASE
    if not os.path.exists(".git") or findings_of("git", "merge-base", "--is-ancestor", base, "HEAD"):
        print(f"1..0 # SKIP new files cannot be told from old ones: there is no git history back to {base}")
        return 0
    languages = {path: language_of(path) for path in list_new_files(base)}
    c, shell, python, js = ([path for path in languages if languages[path] == wanted] for wanted in ("c", "shell", "python", "js"))
    yaml = [path for path in languages if path.endswith((".yaml", ".yml")) and "/templates/" not in path]
    shipped = list(filter(needs_types, languages))  # javac's lints and `go vet` run with the packages' build and tests
    ts, java, go = ([path for path in shipped if languages[path] == wanted] for wanted in ("ts", "java", "go"))
    passed = [
        report("clang-format-19", run_clang_format, c + java),
        report("clang-tidy-19", run_clang_tidy, c),
        report("shellcheck", run_shellcheck, shell),
        report(LINTERS / "python/bin/ruff", run_ruff, python),
        report(LINTERS / "python/bin/mypy", run_mypy, list(filter(needs_types, python))),
        report(NODE_MODULES / ".bin/eslint", run_eslint, js),
        report(NODE_MODULES / ".bin/tsc", run_tsc, list(filter(needs_types, js)) + ts),
        report("gofmt", run_gofmt, go),
        report(LINTERS / "python/bin/hadolint", run_hadolint, [path for path in languages if Path(path).name == "Dockerfile"]),
        report(LINTERS / "python/bin/yamllint", run_yamllint, yaml),
        report(LINTERS / "conda/bin/actionlint", run_actionlint, [path for path in yaml if path.startswith(".github/workflows/")]),
    ]
    print(f"1..{len(passed)}")
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main())
