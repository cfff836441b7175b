"""What the runner of long targets asks git and make about a checkout."""

import os
import re
import subprocess
from pathlib import Path

STATUS_FILE = "tests/long.txt"
EMBEDDED_PAGE = "docs/operate/runbook.md"  # the program contains it
# A run gets only the variables that find tools and package registries. Others, such as SEQUENCES or CK_RUN_CASE, could make it test less.
KEPT_VARIABLES = re.compile(
    r"PATH|HOME|USER|LOGNAME|LANG|TMPDIR|PYTHONDONTWRITEBYTECODE|GO[A-Z]+|(?i:\w+_proxy|npm_config_\w+)"
    r"|JAVA_HOME|CHROMIUM|PARTS|SCHEMA_REGISTRY|DEBIAN_MIRRORS"
    r"|(LC|XDG|PIP|PYENV|CARGO|RUSTUP|MAVEN|CONDA|MAMBA|CCACHE)_\w+|\w*(_CERT_|_CA_|_CAINFO)\w*"
)


class RefusedError(Exception):
    """Its text says why the runner cannot go on, and what to do."""


def clean_environment() -> dict[str, str]:
    kept = {name: value for name, value in os.environ.items() if KEPT_VARIABLES.fullmatch(name)}
    servers = Path(kept.get("XDG_CACHE_HOME") or Path.home() / ".cache", "skiff/servers/bin")  # from `deploy/deps.sh nightly`
    return kept | {"PATH": f"{kept.get('PATH', os.defpath)}{os.pathsep}{servers}"}


def is_documentation(path: str) -> bool:
    return (path.startswith("docs/") or path.endswith(".md")) and path != EMBEDDED_PAGE


def abridge(paths: list[str]) -> str:
    return ", ".join(paths[:3]) + (f" and {len(paths) - 3} more files" if len(paths) > 3 else "")


class Checkout:
    def __init__(self, root: Path) -> None:
        self.root = root

    def ask(self, *command: str) -> str:
        done = subprocess.run(command, cwd=self.root, env=clean_environment(), capture_output=True, errors="replace", check=False)
        if done.returncode != 0:
            raise RefusedError(f"`{' '.join(command)}` has failed in {self.root}: {done.stderr.strip()}")
        return done.stdout

    def long_targets(self) -> list[str]:
        return self.ask("make", "--silent", "long-list").split()

    def head(self) -> str:
        if not (self.root / ".git").exists():
            raise RefusedError(f"{self.root} is not a git clone, so there is no commit to test. `make TARGET` runs a long target in place.")
        return self.ask("git", "rev-parse", "HEAD")[:12]

    def has_in_history(self, commit: str) -> bool:
        try:
            self.ask("git", "merge-base", "--is-ancestor", commit, "HEAD")
        except RefusedError:
            return False
        return True

    def is_shallow(self) -> bool:
        return self.ask("git", "rev-parse", "--is-shallow-repository").strip() == "true"

    def uncommitted(self) -> list[str]:
        entries = self.ask("git", "status", "--porcelain", "-z", "--no-renames", "--untracked-files=all").split("\0")
        return [entry[3:] for entry in entries if entry]

    def code_changed_since(self, commit: str) -> list[str]:
        paths = self.ask("git", "diff", "--name-only", "-z", "--no-renames", commit, "HEAD", "--").split("\0")
        return [path for path in paths if path and path != STATUS_FILE and not is_documentation(path)]

    def copy(self, commit: str, to: Path) -> None:
        """The copy is a clone with all history, because tests build released commits."""
        self.ask("git", "clone", "--quiet", "--no-checkout", ".", str(to))
        self.ask("git", "-C", str(to), "checkout", "--quiet", "--detach", commit)
