"""What a test in Python runs in: its folder and programs, TAP, skips, waiting, ports and certificates. cluster.py has the nodes.

A test is a program that is started in the root of the checkout. Its first line names the folders from which it imports. Importing this
module moves it to a work folder of its own, build/integration/NAME, which stays unless the test reaches finish() without a failure.

    SKIFF_BUILD    the folder of build/ that has the program, such as asan; the default is release
    SKIFF_SERVER   another program for the nodes
    TEST_SUFFIX    tests/run.py adds it to the name of the work folder, so that runs side by side stay apart
    TEST_WORK      a work folder that the calling script has made, and will remove
"""
import atexit
import contextlib
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

from features import why_lacking

ROOT = str(Path(__file__).resolve().parents[2])
TEST = Path(sys.argv[0]).stem
BUILD = os.environ.get("SKIFF_BUILD") or "release"
RELEASE_BUILD = f"{ROOT}/build/release"  # has the programs that only tests use, such as probe
SERVER = os.path.abspath(os.environ.get("SKIFF_SERVER") or f"{ROOT}/build/{BUILD}/skiff")
# A test starts hundreds of commands, and each would pay for the address sanitizer's start and its search for leaks.
TOOL = f"{RELEASE_BUILD}/skiff" if BUILD == "asan" else f"{ROOT}/build/{BUILD}/skiff"
CALLERS_WORK = os.environ.pop("TEST_WORK", None)
WORK = CALLERS_WORK or f"{ROOT}/build/integration/{TEST}{os.environ.get('TEST_SUFFIX', '')}"
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
SHORTEST_PAUSE_S, LONGEST_PAUSE_S = 0.01, 0.25
failures = []
has_passed = False


def check(name, is_good, shown=""):
    print(f"{'ok' if is_good else 'not ok'} - {TEST}: {name}\n", end="", flush=True)  # One write keeps the lines of threads apart.
    if not is_good:
        failures.append(name)
        print(shown, flush=True)
    return is_good


def same(name, expected, actual):
    return check(name, expected == actual, f"expected: {expected!r}\nactual:   {actual!r}")


def matches(name, expression, text):
    return check(name, re.search(expression, text, re.S), f"no match for {expression} in:\n{text}")


def finish():
    global has_passed
    has_passed = not failures
    sys.exit(0 if has_passed else 1)


def skip(name, reason):
    print(f"ok - {TEST}: {name} # SKIP {reason}", flush=True)


def skip_all(reason):
    print(f"1..0 # SKIP {TEST}: {reason}", flush=True)
    finish()


def require_programs(*names):
    for name in names:
        if not shutil.which(name):
            skip_all(f"{name} is not installed")


def require_features(*names):
    for name in names:
        if reason := why_lacking(name):
            skip_all(reason)


def _remove_work():
    if has_passed and not CALLERS_WORK:
        shutil.rmtree(WORK, ignore_errors=True)


def _end_by_signal(number, _frame):
    """SystemExit would first wait for the test's threads, which go on as long as their nodes run."""
    failures.append(signal.Signals(number).name)
    atexit._run_exitfuncs()
    sys.stdout.flush()
    os._exit(1)


def _begin():
    sys.argv[0] = os.path.abspath(sys.argv[0])
    os.environ.update(
        PYTHONPATH=os.pathsep.join(map(os.path.abspath, os.environ.get("PYTHONPATH", "").split(os.pathsep))),
        PYTHONDONTWRITEBYTECODE="1",
        SKIFF_PROFILE="",  # no test may reach the cluster of its user's current profile
        SKIFF_CORES="1",  # nodes have the same shards, and so the same folders, on every machine
    )
    for program in SERVER, TOOL:
        if not os.access(program, os.X_OK):
            check(f"{program} is built", False)
            finish()
    if not CALLERS_WORK:
        shutil.rmtree(WORK, ignore_errors=True)
        os.makedirs(WORK)
    os.chdir(WORK)
    atexit.register(_remove_work)  # the first, so it runs when all nodes have ended
    for number in signal.SIGTERM, signal.SIGINT, signal.SIGHUP:
        signal.signal(number, _end_by_signal)
    require_programs("openssl")


_begin()


def eventually(is_so, seconds=60):
    """What `is_so` returns when it is true, or None when the time is over. An OSError counts as false.

    Many tests wait side by side, and a try may start a process. So the pauses grow with the wait, and with the time that a try takes.
    """
    began = time.monotonic()
    while True:
        tried = time.monotonic()
        with contextlib.suppress(OSError):
            if result := is_so():
                return result
        if tried > began + seconds:
            return None
        now = time.monotonic()
        time.sleep(min(LONGEST_PAUSE_S, max(SHORTEST_PAUSE_S, (now - began) / 4, 2 * (now - tried))))


def write(path, content):
    """Replaces the file in one step, as tools that renew certificates do."""
    with open(path + ".new", "wb") as file:
        file.write(content.encode() if isinstance(content, str) else content)
    os.replace(path + ".new", path)
    return os.path.abspath(path)


def read(path):
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read()


def properties(path, settings):
    return write(path, "".join(f"{key}={value}\n" for key, value in settings.items() if value is not None))


def tool(*arguments, text=""):
    """The exit status, and all that it has printed."""
    done = subprocess.run([TOOL, *map(str, arguments)], input=text, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120, check=False)
    return done.returncode, done.stdout


def jaas(module, **options):
    package = {"Plain": "plain", "Scram": "scram", "OAuthBearer": "oauthbearer"}[module]
    return f"org.apache.kafka.common.security.{package}.{module}LoginModule required " + "".join(f'{k}="{v}" ' for k, v in options.items()) + ";"


def openssl(*arguments, data=None):
    return subprocess.run(["openssl", *arguments], input=data, capture_output=True, check=True).stdout


def certificate(name, subject, issuer=None, names="IP:127.0.0.1", key=("ec", "-pkeyopt", "ec_paramgen_curve:P-256")):
    """Writes NAME.key, NAME.crt and NAME.pem, which has both, and returns the path of the last. Without an issuer it is an authority."""
    more = ["-CA", issuer + ".crt", "-CAkey", issuer + ".key", "-addext", "basicConstraints=CA:FALSE", "-addext", "subjectAltName=" + names] \
        if issuer else ["-addext", "keyUsage=keyCertSign"]
    openssl("req", "-x509", "-newkey", *key, "-nodes", "-days", "2", "-subj", subject, "-keyout", name + ".key", "-out", name + ".crt", *more)
    return write(name + ".pem", read(name + ".key") + read(name + ".crt"))


reservations = []


def reserve_port():
    """The socket stays bound and never listens, so the system gives its port to nobody else."""
    holder = socket.socket()
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(("127.0.0.1", 0))
    reservations.append(holder)
    return holder.getsockname()[1]
