"""The program inside the wheel, and the commands `skiff` and `skiff-kafka` that run it."""

import os
import signal
import sys


def find_program() -> str:
    if given := os.environ.get("SKIFF_BINARY"):
        return given
    path = os.path.join(os.path.dirname(__file__), "skiff")
    if not os.access(path, os.X_OK):  # some installers lose the mode
        os.chmod(path, 0o755)
    return path


def main() -> None:
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # Python ignores it, and the program would inherit that
    os.execv(find_program(), ["skiff", *sys.argv[1:]])
