"""Builds the wheel: as pip's build backend (PEP 517), or as `backend.py PROGRAM PLATFORM-TAGS FOLDER`."""

import base64
import hashlib
import os
import re
import subprocess
import sys
import sysconfig
import tomllib
import zipfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
PROGRAM = "skiff_kafka/skiff"
METADATA = """\
Metadata-Version: 2.1
Name: skiff-kafka
Version: {version}
Summary: A Kafka-compatible broker for each test
License: Apache-2.0
Classifier: Framework :: Pytest
Classifier: Typing :: Typed
Requires-Python: {python}
"""
ENTRY_POINTS = """\
[console_scripts]
skiff = skiff_kafka.program:main
skiff-kafka = skiff_kafka.program:main

[pytest11]
skiff_kafka = skiff_kafka.plugin
"""


class UnsupportedOperation(Exception):
    """PEP 517 gives this name to the refusal to build a source distribution."""


def record_line(path: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
    return f"{path},sha256={digest},{len(content)}\n"


def read_version() -> str:
    """A wheel's name needs the spelling of PEP 440, such as 0.3.0a1 for 0.3.0-alpha.1."""
    release: str = re.findall(r"(?m)^RELEASE := (\S+)", (ROOT / "Makefile").read_text())[0]
    return release.replace("-alpha.", "a").replace("-beta.", "b").replace("-rc.", "rc")


def write_wheel(program: str, platforms: str, folder: str) -> str:
    version = read_version()
    python = tomllib.loads((HERE / "pyproject.toml").read_text())["project"]["requires-python"]
    info = f"skiff_kafka-{version}.dist-info"
    tags = "".join(f"Tag: py3-none-{platform}\n" for platform in platforms.split("."))
    files = {
        **{f"skiff_kafka/{path.name}": path.read_bytes() for path in sorted(HERE.glob("skiff_kafka/*.py"))},
        "skiff_kafka/py.typed": b"",
        PROGRAM: Path(program).read_bytes(),
        f"{info}/LICENSE": (ROOT / "LICENSE").read_bytes(),
        f"{info}/METADATA": METADATA.format(version=version, python=python).encode(),
        f"{info}/WHEEL": f"Wheel-Version: 1.0\nGenerator: skiff\nRoot-Is-Purelib: false\n{tags}".encode(),
        f"{info}/entry_points.txt": ENTRY_POINTS.encode(),
    }
    files[f"{info}/RECORD"] = ("".join(record_line(*file) for file in files.items()) + f"{info}/RECORD,,\n").encode()
    name = f"skiff_kafka-{version}-py3-none-{platforms}.whl"
    with zipfile.ZipFile(Path(folder, name), "w") as wheel:
        for path, content in files.items():
            entry = zipfile.ZipInfo(path)
            entry.external_attr = (0o100755 if path == PROGRAM else 0o100644) << 16
            wheel.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return name


def compile_program() -> str:
    """With this machine's libraries, like any package that pip builds from source. make names those that are missing."""
    target = "build/release/skiff"
    try:
        subprocess.run(["make", "MODE=release", target], cwd=ROOT, check=True)
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"Cannot compile skiff: {error}\nInstall what is missing, or set SKIFF_BINARY to the absolute path of a built one.")
    return str(ROOT / target)


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    program = os.environ.get("SKIFF_BINARY") or compile_program()
    if not os.path.isfile(program):
        sys.exit(f"SKIFF_BINARY={program} is not a file. Give an absolute path: pip builds in another folder.")
    return write_wheel(program, re.sub(r"[-.]", "_", sysconfig.get_platform()), wheel_directory)


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    raise UnsupportedOperation("The source is the whole repository: `make dist` packs it.")


if __name__ == "__main__":
    print(Path(sys.argv[3], write_wheel(*sys.argv[1:])))
