"""What a program has written to a pseudo-terminal."""

import contextlib
import os
import pty
import subprocess


def read_to_end(screen):
    """Ends once nobody has the terminal's other side open. A terminal passes output on in pieces, and reports the end with an error."""
    shown = b""
    with contextlib.suppress(OSError):
        while piece := os.read(screen, 4096):
            shown += piece
    return shown


def shown_by(command):
    """Runs a command with its standard output on a terminal, and fails if the command does."""
    screen, terminal = pty.openpty()
    with subprocess.Popen(command, stdout=terminal) as process:
        os.close(terminal)
        shown = read_to_end(screen)
    os.close(screen)
    if process.returncode:
        raise subprocess.CalledProcessError(process.returncode, command, shown)
    return shown
