#!/usr/bin/env python3
"""The tests of the real stores that take long, or need moto: an S3 server that others have written, from PyPI."""
import os
import re
import subprocess
import sys
import time
import urllib.parse
import urllib.request

sys.dont_write_bytecode = True
from store_kit import ROOT, Skip, run_tests, wait_until

MOTO = os.environ.get("MOTO_VENV", f"{ROOT}/build/moto")
MOTO_PACKAGES = ("moto[s3]==5.2.7", "flask", "flask-cors")
ALLOW_ALL = '{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*"}]}'


def start_moto(kit):
    """Returns its endpoint. It takes the first four requests from anybody, and then checks signatures."""
    if not os.path.exists(f"{MOTO}/bin/moto_server"):
        for command in ((sys.executable, "-m", "venv", MOTO), (f"{MOTO}/bin/pip", "install", "--quiet", *MOTO_PACKAGES)):
            if subprocess.run(command, check=False, stdout=sys.stderr).returncode:
                raise Skip("pip could not install moto")
    log = kit.enter_context(open(f"{kit.folder}/moto.log", "w+", encoding="utf-8"))
    moto = subprocess.Popen([f"{MOTO}/bin/moto_server", "-H", "127.0.0.1", "-p", "0"], stdout=log, stderr=log,
                            env=kit.environment(INITIAL_NO_AUTH_ACTION_COUNT="4"))
    kit.callback(moto.wait)
    kit.callback(moto.kill)

    def find_endpoint():
        return re.search(r"http://127\.0\.0\.1:\d+", os.pread(log.fileno(), 1 << 16, 0).decode())

    wait_until(find_endpoint, 120)
    return find_endpoint()[0]


def ask_moto(url, service, method, **form):
    headers = {"Authorization": f"AWS4-HMAC-SHA256 Credential=x/20260101/us-east-1/{service}/aws4_request, SignedHeaders=host, Signature=x"}
    request = urllib.request.Request(url, urllib.parse.urlencode(form).encode() or None, headers, method=method)
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as answer:
        return answer.read().decode()


def test_moto_keeps_the_contract_and_the_records_of_a_cluster(kit):
    endpoint = start_moto(kit)
    ask_moto(f"{endpoint}/skiff", "s3", "PUT")
    ask_moto(endpoint, "iam", "POST", Action="CreateUser", UserName="u")
    ask_moto(endpoint, "iam", "POST", Action="PutUserPolicy", UserName="u", PolicyName="p", PolicyDocument=ALLOW_ALL)
    keys = ask_moto(endpoint, "iam", "POST", Action="CreateAccessKey", UserName="u")
    key_id, secret = (re.search(f"<{name}>(.*?)<", keys)[1] for name in ("AccessKeyId", "SecretAccessKey"))
    kit.store_at(endpoint, f"key={key_id}").expect("get k", "DENIED .*SignatureDoesNotMatch")
    kit.store_at(endpoint, f"key={key_id}", f"secret={secret}", url="s3://other").expect("get k", "IO Create the bucket")
    variables = {"AWS_ENDPOINT_URL": endpoint, "AWS_ACCESS_KEY_ID": key_id, "AWS_SECRET_ACCESS_KEY": secret}
    kit.check_contract("s3://skiff/p", **variables)
    run = subprocess.run([f"{ROOT}/tests/system/tier/any_s3.sh", "s3://skiff/cluster"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                         text=True, env=kit.environment(PATH=os.environ["PATH"], **variables))
    assert run.returncode == 0 and re.search(r"(?m)^ok - ", run.stdout), run.stdout


def test_a_call_that_stalls_times_out_and_an_idle_thread_ends(kit):
    s3 = kit.s3()
    s3.fail(mode="hang", match="hangs")
    idle, store = kit.store_at(s3.endpoint), kit.store_at(s3.endpoint)
    idle.expect("put k x")
    assert idle.threads() > 1
    for call, least_s in (("get hangs", 20), ("put hangs x", 60)):
        started = time.monotonic()
        store.expect(call, "TIMEOUT")
        assert time.monotonic() - started > least_s - 1
    assert idle.threads() == 1
    idle.expect("get k", "OK x")


def test_calls_time_out_in_and_behind_a_file_system_that_hangs(kit):
    os.mkfifo(f"{kit.folder}/hangs")
    running, waiting = kit.store(f"file://{kit.folder}"), kit.store(f"file://{kit.folder}", "threads=1")
    started = time.monotonic()
    waiting.expect("&get hangs")
    print("download k 1 1", file=waiting.process.stdin, flush=True)  # in the same queue
    running.expect("get hangs", "TIMEOUT .*has not answered for a minute")
    assert time.monotonic() - started > 55
    waiting.expect("cancel", "TIMEOUT")  # the answer to the download
    os.close(os.open(f"{kit.folder}/hangs", os.O_WRONLY))
    running.expect("put k x")


def test_an_object_of_two_gibibytes(kit):
    s3, size = kit.s3(), (2 << 30) + 5
    s3.checks_crc = False
    space = os.statvfs(kit.folder)
    if space.f_bavail * space.f_frsize < 2 * size:
        raise Skip("the disk has too little space")
    with open(f"{kit.folder}/large", "wb") as file:
        file.seek(size - 5)
        file.write(b"12345")
    for store in (kit.store_at(s3.endpoint), kit.store(f"file://{s3.folder}")):
        crc = store.expect(f"upload k {file.name}")
        store.expect(f"get k {size - 4} 4", "OK 2345$")
        store.expect(f"download k {size} {100 << 20}", crc + "$")
        store.expect("delete k")


run_tests(globals())
