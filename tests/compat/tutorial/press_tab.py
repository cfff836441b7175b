#!/usr/bin/env python3
"""press_tab.py bash|zsh LINE...: types each line and a tab into that shell on a terminal, and prints what the line has become."""
import os
import pty
import re
import sys

SHELLS = {
    "bash": (["bash", "--norc"], "source <(skiff completion bash)"),
    "zsh": (["zsh", "-f"], "bindkey -e; autoload compinit; compinit -uD; source <(skiff completion zsh)"),
}
START_OF_LINE, END_OF_LINE = "\x01", "\x05"


def enter(terminal, keys):
    """Returns what the screen shows up to the next prompt."""
    os.write(terminal, f"{keys}\n".encode())
    screen = b""
    while not re.search(rb"(?s)=42=.*READY", screen):
        screen += os.read(terminal, 4096)
    return screen.decode()


def main():
    command, setup = SHELLS[sys.argv[1]]
    pid, terminal = pty.fork()
    if pid == 0:
        os.execvpe(command[0], command, {**os.environ, "TERM": "dumb"})
    enter(terminal, f'PS1=READY; {setup}; show() {{ echo "=$((6 * 7))=$*"; }}; show')
    for line in sys.argv[2:]:
        print(re.search(r"=42=(.*?)\r", enter(terminal, f"{line}\t{START_OF_LINE}show {END_OF_LINE}"))[1])
    os.close(terminal)
    os.waitpid(pid, 0)


if __name__ == "__main__":
    main()
