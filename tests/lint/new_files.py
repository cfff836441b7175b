#!/usr/bin/env python3
# computes
"""Runs the linters on every file that old_files.txt does not list. Reports in TAP, one test for each linter.

clang-tidy needs build/inc and build/gen, which `make lint` makes. Its path-sensitive analyzer takes too long here: `make analyze` runs it.
"""

import os
import re
import shutil
import subprocess
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

OLD_FILES = Path("tests/lint/old_files.txt")
OLD_FILES_MAX = 1929  # only ever lowered
LINTERS = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "skiff/linters"  # deploy/deps.sh fills it
NODE_MODULES = LINTERS / "node/node_modules"
SUFFIXES = {".c": "c", ".h": "c", ".sh": "shell", ".bash": "shell", ".py": "python", ".js": "js", ".mjs": "js", ".cjs": "js"}
SUFFIXES |= {".ts": "ts", ".java": "java", ".go": "go"}
SHEBANGS = {"shell": rb"#!.*\b(ba|da)?sh\b", "python": rb"#!.*\bpython", "js": rb"#!.*\bnode"}


def list_files() -> list[str]:
    paths = subprocess.check_output(["tests/lint/files.sh"], text=True).splitlines()
    return [path for path in paths if not os.path.islink(path)]


def report_old_files(old: set[str], present: list[str]) -> bool:
    """Without the first check, a new file could hide at the path of a deleted one."""
    findings = [f"{path} does not exist: remove its line, or give its new path" for path in sorted(old.difference(present))]
    if len(old) > OLD_FILES_MAX:
        findings.append(f"the list has grown from {OLD_FILES_MAX} to {len(old)} files: a new file must pass the linters")
    return print_verdict(f"{OLD_FILES.name}: {len(old)} old files", findings)


def print_verdict(name: str, findings: list[str]) -> bool:
    print(f"{'not ok' if findings else 'ok'} - {name}", *(f"  {line}" for line in findings), sep="\n", flush=True)
    return not findings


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
        return ["-Ibuild/inc/common", "-iquote", ".", '-DLICENSES_FILE="../../LICENSE"']
    folder = os.path.dirname(path)
    return ["-Ibuild/inc/" + folder.replace("/", ".")]


def run_clang_tidy(tool: str, files: list[str]) -> str:
    """A new header is checked as a file of its own, so no header needs to be reported where it is included."""
    flags = ["-xc", "-std=c23", "-D_GNU_SOURCE", "-Ibuild/gen"]

    def check(path: str) -> str:
        return findings_of(tool, "--quiet", "--checks=-clang-analyzer-*", "--header-filter=^$", path, "--", *flags, *include_flags(path))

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
    flags = ["--strict", "--python-version=3.15", "--follow-imports=silent", "--explicit-package-bases", "--scripts-are-modules"]
    return "".join(
        findings_of(tool, *flags, "--cache-dir=build/mypy", *(path for path in files if import_root(path) == root), MYPYPATH=root)
        for root in sorted(set(map(import_root, files)))
    )


def run_eslint(tool: str, files: list[str]) -> str:
    return findings_of(tool, "--config", "tests/lint/eslint.config.cjs", "--max-warnings=0", *files, NODE_PATH=str(NODE_MODULES))


def run_tsc(tool: str, files: list[str]) -> str:
    """tsc also checks the old files that a new one imports. Those findings are dropped."""
    flags = "--allowJs --checkJs --strict --noEmit --skipDefaultLibCheck --target esnext --module preserve"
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


def report(tool: str | Path, run: Callable[[str, list[str]], str], files: list[str]) -> bool:
    name = Path(tool).name
    if not shutil.which(tool):
        print(f"ok - {name} # SKIP {name} is not installed (deploy/deps.sh lint)")
        return True
    return print_verdict(f"{name}: {len(files)} new files", run(str(tool), files).splitlines() if files else [])


def main() -> int:
    os.chdir(Path(__file__).resolve().parents[2])
    present, old = list_files(), {line for line in OLD_FILES.read_text().splitlines() if not line.startswith("#")}
    languages = {path: language_of(path) for path in present if path not in old}
    c, shell, python, js = ([path for path in languages if languages[path] == wanted] for wanted in ("c", "shell", "python", "js"))
    yaml = [path for path in languages if path.endswith((".yaml", ".yml")) and "/templates/" not in path]
    shipped = list(filter(needs_types, languages))  # javac's lints and `go vet` run with the packages' build and tests
    ts, java, go = ([path for path in shipped if languages[path] == wanted] for wanted in ("ts", "java", "go"))
    passed = [
        report_old_files(old, present),
        report("clang-format-22", run_clang_format, c + java),
        report("clang-tidy-22", run_clang_tidy, c),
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
