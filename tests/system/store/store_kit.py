"""For the tests of the real stores: store-call as an object, servers on loopback, TAP.

No program that is started here inherits a variable of Amazon's or a proxy, and none may ask the machine's metadata service.
"""
import contextlib
import http.server
import os
import re
import subprocess
import sys
import tempfile
import threading
import time
import traceback

import faulty_s3

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../.."))
TOOLS = os.path.join(ROOT, "build", os.environ.get("SKIFF_BUILD") or "release")
KEY_ID, SECRET = "KEYID", "very/secret+1"


class Skip(Exception):
    pass


def wait_until(condition, seconds=30):
    deadline = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < deadline, "waited in vain"
        time.sleep(0.02)


class Store:
    def __init__(self, arguments, environment):
        self.process = subprocess.Popen([f"{TOOLS}/store-call", *arguments], env=environment, text=True, errors="replace",
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def ask(self, line):
        print(line, file=self.process.stdin, flush=True)
        answer = self.process.stdout.readline().strip()
        assert answer and "secret+" not in answer, f"{line}: {answer or 'the program has ended'}"
        return answer

    def expect(self, line, pattern="OK"):
        answer = self.ask(line)
        assert re.match(pattern, answer), f"{line}: expected {pattern}, got {answer}"
        return answer

    def threads(self):
        return len(os.listdir(f"/proc/{self.process.pid}/task"))

    def close(self):
        self.process.stdin.close()
        try:
            assert self.process.wait(15) == 0
        finally:
            self.process.kill()


class ScriptedHandler(http.server.BaseHTTPRequestHandler):
    def serve(self):
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        with contextlib.suppress(ConnectionError):
            self.wfile.write(self.server.script(self).encode())

    do_GET = do_PUT = do_POST = do_DELETE = serve


def response(status, body="", *headers):
    return "\r\n".join((f"HTTP/1.1 {status} X", "Connection: close", f"Content-Length: {len(body)}", *headers, "", body))


class Kit(contextlib.ExitStack):
    """What one test has started. `folder` is also the home directory of its programs."""

    def __init__(self):
        super().__init__()
        self.folder = self.enter_context(tempfile.TemporaryDirectory(prefix="skiff-test-store-"))

    def write(self, name, text=""):
        path = os.path.join(self.folder, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path + "~", "w", encoding="utf-8", newline="") as file:
            file.write(text)
        os.rename(path + "~", path)
        return path

    def environment(self, **variables):
        if not variables.get("AWS_EC2_METADATA_SERVICE_ENDPOINT", "").startswith("http://127.0.0.1:"):
            variables["AWS_EC2_METADATA_DISABLED"] = "true"
        kept = {name: value for name, value in os.environ.items() if name.startswith(("CK_", "TEST_SUFFIX")) or name.endswith("SAN_OPTIONS")}
        kept.pop("CK_TAP_LOG_FILE_NAME", None)
        return {**kept, "HOME": self.folder, **variables}

    def serve(self, server):
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self.callback(server.server_close)
        self.callback(server.shutdown)
        return server

    def s3(self, **options):
        server = self.serve(faulty_s3.Server(os.path.join(self.folder, "bucket"), **options))
        server.keys[KEY_ID] = (SECRET, None)
        self.callback(server.heal)
        return server

    def scripted(self, script):
        """A server that sends what script(request) returns. Returns its endpoint."""
        server = self.serve(http.server.ThreadingHTTPServer(("127.0.0.1", 0), ScriptedHandler))
        server.script = script
        return f"http://127.0.0.1:{server.server_port}"

    def store(self, *arguments, **variables):
        store = Store(arguments, self.environment(**variables))
        self.callback(store.close)
        return store

    def store_at(self, endpoint, *arguments, url="s3://skiff/p", **variables):
        return self.store(url, *arguments, f"endpoint={endpoint}", f"key={KEY_ID}", f"secret={SECRET}", **variables)

    def check_contract(self, url, differences=(), **variables):
        """`differences`: the tests that this store is known to fail."""
        run = subprocess.run([f"{TOOLS}/store-contract"], env=self.environment(STORE_URL=url, **variables), text=True, check=False,
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        failed = set(re.findall(r"(?m)^\S+:\d+:[FE]:(\w+):", run.stdout))
        assert failed == set(differences) and (failed or run.returncode == 0) and re.search(r"%: Checks: [1-9]", run.stdout), run.stdout


def run_tests(names):
    """Runs the functions test_* of a module, or those that the command line names."""
    tests = [(name, test) for name, test in names.items() if name.startswith("test_") and (name in sys.argv or len(sys.argv) == 1)]
    failures = 0
    print(f"1..{len(tests)}")
    for name, test in tests:
        title = name.removeprefix("test_").replace("_", " ")
        try:
            with Kit() as kit:
                test(kit)
            print(f"ok - {title}", flush=True)
        except Skip as skip:
            print(f"ok - {title} # SKIP {skip}", flush=True)
        except Exception:
            failures += 1
            print(f"not ok - {title}\n" + re.sub(r"(?m)^", "# ", traceback.format_exc()), flush=True)
    sys.exit(1 if failures else 0)
