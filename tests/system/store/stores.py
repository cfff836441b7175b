#!/usr/bin/env python3
"""The directory and S3 as stores: the contract of common/store.h, and what each does when things go wrong."""
import os
import pathlib
import resource
import shutil
import socket
import subprocess
import sys
import time

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from features import why_lacking
from store_kit import KEY_ID, SECRET, TOOLS, Skip, response, run_tests, wait_until

# ---- a directory ----


def test_a_directory_keeps_the_contract(kit):
    kit.check_contract(f"file://{kit.folder}/")


def test_a_store_that_is_not_used_has_no_thread_and_no_library(kit):
    store = kit.store_at("http://127.0.0.1:1")
    store.expect("cancel")
    maps = pathlib.Path(f"/proc/{store.process.pid}/maps").read_text()
    assert store.threads() == 1 and "libcurl" not in maps and "libcrypto.so" not in maps


def test_a_missing_root_is_no_empty_store(kit):
    store = kit.store(f"file://{kit.folder}/nfs")
    for call in ("get a/b", "list a/", "delete a/b", "put a/b x"):
        store.expect(call, "IO .*/nfs.*Mount its file system")
    os.mkdir(f"{kit.folder}/nfs")
    store.expect("get a/b", "NOT_FOUND")


def test_nothing_stays_of_deleted_and_failed_objects(kit):
    store = kit.store(f"file://{kit.folder}")
    for call in ("put a/b/c x", "put a/d x", "delete a/b/c"):
        store.expect(call)
    assert os.listdir(f"{kit.folder}/a") == ["d"]
    store.expect("put a/d/e x", "IO")
    store.expect(f"upload f/g {__file__} 1", "CORRUPT")
    store.expect("probe p x", "INVALID")
    store.expect("delete a/d")
    assert os.listdir(kit.folder) == []


def test_a_put_that_has_no_space_leaves_the_old_object(kit):
    store = kit.store(f"file://{kit.folder}")
    store.expect("put k old")
    resource.prlimit(store.process.pid, resource.RLIMIT_FSIZE, (100, resource.RLIM_INFINITY))
    store.expect(f"upload k {__file__}", "NO_SPACE")
    store.expect("get k", "OK old$")
    assert os.listdir(kit.folder) == ["k"]


def test_old_drafts_are_removed_and_nothing_else(kit):
    for name in (".put~old", "other"):
        os.utime(kit.write(name), (time.time() - 7200,) * 2)
    kit.write(".put~new")
    store = kit.store(f"file://{kit.folder}")
    store.expect("put k x")
    assert sorted(os.listdir(kit.folder)) == [".put~new", "k", "other"]
    store.expect("list", "OK k other$")


def test_a_put_flushes_its_file_before_the_name_and_then_each_directory(kit):
    if reason := why_lacking("ptrace"):
        raise Skip(reason)
    trace, root = kit.write("trace"), os.path.realpath(os.path.dirname(kit.write("root/other")))
    subprocess.run(["strace", "-fy", "-o", trace, "-e", "trace=fsync,/^rename", f"{TOOLS}/store-call", f"file://{root}"], check=True,
                   input=b"put a/b/c x\n", stdout=subprocess.DEVNULL, env={**os.environ, "ASAN_OPTIONS": "detect_leaks=0"})
    done = [line for line in pathlib.Path(trace).read_text().splitlines() if line.endswith("= 0")]
    expected = (f"<{root}/.put~", '"a/b/c"', f"<{root}/a/b>", f"<{root}/a>", f"<{root}>")
    assert len(done) == len(expected) and all(part in line for part, line in zip(expected, done)), done


def test_a_long_directory_is_listed_in_pages(kit):
    keys = [f"d/{i % 3}/{i:05}" for i in range(10003)]
    first = kit.write("first")
    for key in keys:
        os.makedirs(os.path.dirname(f"{kit.folder}/{key}"), exist_ok=True)
        os.link(first, f"{kit.folder}/{key}")
    store = kit.store(f"file://{kit.folder}")
    page = store.ask("list d/").split()
    assert page[-1] == "more" and page[1:-1] + store.ask(f"list d/ {page[-2]}").split()[1:] == sorted(keys)


def test_a_file_system_that_hangs_holds_up_neither_readers_nor_the_end(kit):
    os.mkfifo(f"{kit.folder}/hangs")  # opening it waits for ever
    store = kit.store(f"file://{kit.folder}", "threads=2")
    for call in ("&get hangs", "&get hangs", "&put waits x", "put k x", "get k"):
        store.expect(call)
    store.expect("get waits", "NOT_FOUND")


# ---- S3 ----


def test_s3_keeps_the_contract(kit):
    kit.check_contract("s3://skiff/env=a/prefix/", AWS_ENDPOINT_URL=kit.s3().endpoint, AWS_ACCESS_KEY_ID=KEY_ID, AWS_SECRET_ACCESS_KEY=SECRET)


def test_calls_share_a_connection_and_survive_its_end(kit):
    s3 = kit.s3()
    store = kit.store_at(s3.endpoint, url="s3://skiff")
    for call in ("put k value", "get k", "get k 1 2", "list", "delete k"):
        store.expect(call)
    store.expect("get k", "NOT_FOUND")
    store.expect("list", "OK$")
    assert s3.counts["connections"] == 1
    s3.fail(mode="reset", count=1)
    store.expect("put k again")
    store.expect("get k", "OK again$")


def test_each_fault_of_s3_is_an_error_and_passes(kit):
    s3 = kit.s3()
    store = kit.store_at(s3.endpoint)
    store.expect("put k 0123456789")
    everything = ("put k2 x", "get k", "get k 2 4", "list", "delete k2")
    for mode, calls, expected in (("slow_down", everything, "AGAIN .*503 SlowDown"), ("error", everything, "IO .*500 InternalError"),
                                  ("reset", everything, "RESET"), ("unanswered", everything, "RESET"),
                                  ("cut", ("get k", "get k 2 4", "list"), "RESET"), ("wrong_bytes", ("put k other",), "IO .*BadDigest")):
        s3.fail(mode=mode)
        for call in calls:
            store.expect(call, expected)
        s3.heal()
        store.expect("get k", "OK 0123456789$")
    s3.fail(mode="wrong_bytes", count=1)
    store.expect("get k", "OK 0123446789$")  # callers compare the checksum
    s3.fail(mode="slow", seconds=0.1, count=1)
    store.expect("get k", "OK 0123456789$")
    s3.fail(mode="late", verbs="PUT")
    store.expect("&put k late")
    wait_until(lambda: s3.counts["hanging"] == 1)
    store.expect("cancel")
    store.expect("get k", "OK 0123456789$")
    s3.heal()
    wait_until(lambda: store.ask("get k") == "OK late")


def test_a_wrong_body_is_not_completed_even_if_the_server_would_take_it(kit):
    s3 = kit.s3()
    s3.checks_crc = False
    store = kit.store_at(s3.endpoint)
    for size in (1, 3 << 20):
        store.expect(f"upload k {kit.write('body', 'x' * size)} 1", "CORRUPT")
        store.expect("get k", "NOT_FOUND")


def test_a_store_that_ignores_the_crc_keeps_no_damaged_upload(kit):
    s3 = kit.s3()
    s3.checks_crc = False
    store = kit.store_at(s3.endpoint)
    s3.fail(mode="wrong_bytes", verbs="PUT", count=1)
    store.expect("put k 0123456789", "OK")
    store.expect("get k", "OK 0123456789$")
    s3.fail(mode="wrong_bytes", verbs="PUT", count=1)
    store.expect("put other 0123456789", "IO .*BadDigest")
    store.expect("get other", "NOT_FOUND")


def test_a_store_that_checks_nothing_gets_no_damaged_upload_past_us(kit):
    s3 = kit.s3()
    s3.checks_crc = s3.checks_md5 = False
    store = kit.store_at(s3.endpoint)
    store.expect("put first x")
    for s3.encrypts, reads in ((False, 0), (True, 1)):
        before = s3.counts["GET"]
        store.expect("put whole 0123456789")
        assert s3.counts["GET"] - before == reads  # an ETag that is the MD5 saves the reading
        s3.fail(mode="wrong_bytes", verbs="PUT", count=1)
        store.expect(f"create once{reads} 0123456789")
        store.expect(f"get once{reads}", "OK 0123456789$")
        s3.fail(mode="wrong_bytes", verbs="PUT")
        store.expect("put always 0123456789", "CORRUPT .*other bytes")
        s3.heal()


def test_a_store_without_conditional_writes_gets_plain_ones(kit):
    s3 = kit.s3()
    for number, s3.conditions in enumerate(("ignored", "refused", "never match")):
        store = kit.store_at(s3.endpoint)
        for call in (f"create k{number} old", f"get k{number}", f"replace k{number} new"):
            store.expect(call)
        store.expect("facts", "OK no-conditions$")
        store.expect(f"get k{number}", "OK new$")


def test_conditions_are_probed_once_and_sent_as_the_store_wants_them(kit):
    s3 = kit.s3()
    for s3.conditions in ("obeyed", "bare"):
        store = kit.store_at(s3.endpoint)
        for call in ("put k old", "get k", "replace k new"):
            store.expect(call)
        store.expect("facts", "OK$")
        store.expect("replace k stale", "STALE")
        store.expect("get k", "OK new$")
        before = s3.counts["PUT"]
        store.expect("replace k newer")
        assert s3.counts["PUT"] == before + 1


def test_a_store_that_refuses_the_crc_header_gets_md5_and_keeps_its_conditions(kit):
    s3 = kit.s3()
    for number, s3.crc_refusal in enumerate(((400, "InvalidArgument"), (501, "NotImplemented"))):
        store = kit.store_at(s3.endpoint)
        store.expect("probe p x", "IO")
        store.expect(f"create k{number} old")
        store.expect(f"create k{number} other", "STALE")
        s3.fail(mode="wrong_bytes", verbs="PUT", count=1)
        store.expect(f"put k{number} other", "IO .*BadDigest")
        store.expect(f"get k{number}", "OK old$")


def test_a_store_that_verifies_refuses_a_probe_and_gives_checksums(kit):
    s3 = kit.s3()
    store = kit.store_at(s3.endpoint)
    s3.fail(mode="error", status=400, code="InvalidArgument", count=2)
    store.expect("put k 0123456789", "IO")  # MD5 has not helped, so it is not kept
    store.expect("probe p x", "CORRUPT")
    store.expect("checksum k", "NOT_FOUND")
    crc = store.expect("put k 0123456789")
    store.expect("checksum k", crc + "$")
    store.expect("list", "OK k$")
    s3.fail(mode="error", verbs="HEAD")
    store.expect("checksum k", "OK none$")


def test_a_store_that_only_repeats_the_crc_takes_a_probe_and_then_gets_md5(kit):
    s3 = kit.s3()
    s3.checks_crc, s3.repeats_crc = False, True
    store = kit.store_at(s3.endpoint)
    for _ in range(2):
        store.expect("probe p x")
    assert s3.counts["PUT"] == 1
    s3.fail(mode="wrong_bytes", verbs="PUT", count=1)
    store.expect("put k 0123456789", "IO .*BadDigest")


def test_a_store_that_was_upgraded_is_noticed_within_a_hundred_uploads(kit):
    s3 = kit.s3()
    s3.checks_crc, s3.repeats_crc, s3.conditions = False, True, "ignored"
    store = kit.store_at(s3.endpoint)
    for call in ("probe p x", "put k old", "get k", "replace k new"):
        store.expect(call)
    store.expect("facts", "OK .*conditions")
    s3.checks_crc, s3.conditions = True, "obeyed"
    for _ in range(100):
        store.expect("put other x")
    store.expect("probe p x", "CORRUPT")
    for call in ("get k", "replace k newer"):
        store.expect(call)
    store.expect("facts", "OK$")


def test_a_read_tells_whether_the_bucket_keeps_versions(kit):
    s3 = kit.s3()
    store = kit.store_at(s3.endpoint)
    store.expect("put k x")
    for s3.version_id, expected in ((None, "OK$"), ("3HL4kqtJ", "OK versions$"), ("null", "OK$")):
        store.expect("get k")
        store.expect("facts", expected)


def test_a_refusal_says_what_to_do(kit):
    s3 = kit.s3()
    other = kit.store_at(s3.endpoint, url="s3://other")
    for call in ("get k", "delete k", "list", "put k x"):
        other.expect(call, "IO Create the bucket")
    kit.store_at(s3.endpoint, "secret=wrong").expect("get k", "DENIED Check the credentials from the settings")
    kit.store_at(s3.endpoint, "region=eu-west-1").expect("get k", "IO Set the region to us-east-1, not eu-west-1")
    store = kit.store_at(s3.endpoint)
    s3.fail(mode="error", status=403, code="AccessDenied")
    store.expect(f"upload k {kit.write('body', 'x' * (3 << 20))}", r"DENIED .*need s3:PutObject.*\(PUT s3://skiff/p/k\)")
    store.expect("get k", "DENIED .*need s3:GetObject and s3:ListBucket")
    archive = kit.s3()
    archive.fail(mode="error", status=403, code="InvalidObjectState")
    kit.store_at(archive.endpoint).expect("get k", r"DENIED The object is archived.* answers 403 InvalidObjectState")
    s3.clock_ahead_s = 3650
    store.expect("list", r"DENIED Set this machine's clock, which is 36\d\d s behind")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        kit.store_at(f"http://127.0.0.1:{closed.getsockname()[1]}").expect("get k", "REFUSED 127.0.0.1")


def test_a_server_that_hangs_holds_up_neither_readers_nor_the_end(kit):
    s3 = kit.s3()
    store = kit.store_at(s3.endpoint, "threads=1")
    s3.fail(mode="hang", match="hangs")
    store.expect("&put hangs x")
    wait_until(lambda: s3.counts["hanging"] == 1)
    for call in ("put k x", "cancel", "&get hangs"):
        store.expect(call)
    wait_until(lambda: s3.counts["hanging"] == 2, 15)  # the cancelled call has left its thread


def test_pages_without_keys_of_ours_are_passed_over(kit):
    s3 = kit.s3()
    s3.page_keys = 2
    for name in ("a", "b", "c &1", "c <2", "c 3", "c 4", "c" * 200, "d"):
        kit.write(f"bucket/p/{name}")
    kit.write("bucket/p2/x")
    store = kit.store_at(s3.endpoint)
    store.expect("list", "OK a b more$")
    store.expect("list  b", "OK d$")


def test_what_is_not_s3_never_passes_for_an_answer(kit):
    def listing(keys, truncated="false", end="</ListBucketResult>"):
        return response(200, f"<ListBucketResult><IsTruncated>{truncated}</IsTruncated>{''.join(f'<Key>{k}</Key>' for k in keys)}{end}")

    answers = []
    store = kit.store_at(kit.scripted(lambda request: answers[-1]))
    chunked = "HTTP/1.1 200 X\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n"
    for call, answer, expected in (
            ("get k", response(404, "<html>not here</html>"), "IO Check the endpoint"),
            ("delete k", response(404), "IO Check the endpoint"),
            ("get k", response(301, "", "Location: /elsewhere", "x-amz-bucket-region: eu-north-1"), "IO Set the region to eu-north-1"),
            ("get k", response(500, "<Code>NoSuchKey</Code>" + "x" * 100000), "IO"),
            ("get k", response(403, f"<Code>X</Code><Message>{SECRET}</Message>"), "DENIED"),
            ("get k", response(500, "<Code>X</Code><Message>a\nb\x1b</Message>"), "IO .*X: a b "),
            ("get k", "HTTP/1.1 200 X\r\n\r\ncut or whole?", "IO .*does not report the size"),
            ("get k", chunked + "2\r\nab\r\n3\r\ncde\r\n0\r\n\r\n", "OK abcde$"),
            ("get k", chunked + "2\r\nab\r\n", "RESET"),
            ("get k", chunked + "200000\r\n" + "x" * 0x200000, "LIMIT"),
            ("get k", response(204), "IO"),
            ("get k 0 3", response(200, "abc"), "OK abc$"),
            ("get k 0 3", response(200, "abcd"), "IO .*another range"),
            ("get k 1 3", response(200, "abcd"), "IO .*another range"),
            ("get k 1 3", response(206, "abc", "Content-Range: bytes 0-2/9"), "IO .*another range"),
            ("get k 1 3", response(206, "ab", "Content-Range: bytes 1-2/9"), "RESET .*2 of 3"),
            ("get k 0 999999999999999", response(206, "ab", "Content-Range: bytes 0-1/999999999999999"), "RESET"),
            ("put k x", response(200, "<html>welcome</html>"), "IO .*does not confirm"),
            ("list", response(200, "<html>welcome</html>"), "IO .*not a list"),
            ("list", listing(["p/a"], end=""), "IO .*not a list"),
            ("list", listing(["p/b", "p/a"]), "IO .*order"),
            ("list  b", listing(["p/a"]), "IO .*order"),
            ("list a/", listing(["p/b"]), "IO .*another prefix"),
            ("list", listing([], "true"), "IO .*neither keys nor an end"),
            ("list", response(200, "x" * (9 << 20)), "IO .*more than"),
            ("list", "nonsense\r\n", "IO")):
        answers.append(answer)
        store.expect(call, expected)


def test_https_needs_a_certificate_that_is_trusted(kit):
    if not shutil.which("openssl"):
        raise Skip("openssl is missing")
    pem = f"{kit.folder}/server.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=s3",
                    "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", pem, "-out", pem], check=True, stderr=subprocess.DEVNULL)
    endpoint = kit.s3(tls=pem).endpoint
    kit.store_at(endpoint).expect("get k", "TLS .*AWS_CA_BUNDLE")
    kit.store_at(endpoint.replace("127.0.0.1", "localhost"), AWS_CA_BUNDLE=pem).expect("get k", "TLS")
    store = kit.store_at(endpoint, AWS_CA_BUNDLE=pem)
    crc = store.expect(f"upload k {kit.write('body', 'abc' * 500000)}")
    store.expect("download k 1500000 400000", crc + "$")
    for _ in range(4):
        store.expect("&get k")  # the program ends while these shake hands


def test_the_address_follows_from_options_variables_and_profile(kit):
    def expect_place(expected, *arguments, **variables):
        kit.store(*arguments, **variables).expect("place", expected)

    expect_place("OK https://logs.s3.us-east-1.amazonaws.com/ us-east-1", "s3://logs")
    expect_place("OK https://s3.eu-west-1.amazonaws.com/my.logs/a/b/ eu-west-1", "s3://my.logs/a/b/", AWS_DEFAULT_REGION="eu-west-1")
    expect_place("OK https://logs.s3.cn-north-1.amazonaws.com.cn/a/ ", "s3://logs/a", "region=cn-north-1", AWS_REGION="eu-west-1")
    kit.write(".aws/config", "[profile x]\nregion = auto\nendpoint_url = http://localhost:1/\n")
    expect_place("OK http://localhost:1/logs/ auto", "s3://logs", AWS_PROFILE="x")
    endpoints = {"AWS_PROFILE": "x", "AWS_ENDPOINT_URL": "http://localhost:2"}
    expect_place("OK http://localhost:2/logs/ r", "s3://logs", AWS_REGION="r", **endpoints)
    endpoints["AWS_ENDPOINT_URL_S3"] = "http://localhost:3"
    expect_place("OK http://localhost:3/", "s3://logs", **endpoints)
    expect_place(r"OK https://\[::1\]:4/", "s3://logs", "endpoint=https://[::1]:4", **endpoints)


def test_the_bucket_stands_in_the_host_or_in_the_path(kit):
    named, numeric = "endpoint=http://localhost:1", "endpoint=http://127.0.0.1:1"
    kit.store("s3://logs/a", named, "style=virtual").expect("place", "OK http://logs.localhost:1/a/ ")
    kit.store("s3://logs", "style=path").expect("place", "OK https://s3.us-east-1.amazonaws.com/logs/ ")
    kit.store("s3://logs", numeric, "style=virtual").expect("place", "UNOPENED .*an endpoint with a name")
    kit.write(".aws/config", "[default]\nother =\n  addressing_style = path\ns3 =\n  addressing_style = virtual\nregion = r\n")
    kit.store("s3://logs", named, "style=auto").expect("place", "OK http://logs.localhost:1/ r ")
    kit.store("s3://logs", named, "style=path").expect("place", "OK http://localhost:1/logs/ ")
    kit.store("s3://logs", numeric).expect("place", "OK http://127.0.0.1:1/logs/ ")


def test_fips_and_dual_stack_choose_amazons_endpoints(kit):
    kit.write(".aws/config", "[default]\nuse_fips_endpoint = true\n")
    for region, fips, dual, s3, sts in (("us-east-2", "", "", "s3-fips", "sts-fips.us-east-2.amazonaws.com"),
                                        ("us-east-2", "false", "TRUE", "s3.dualstack", "sts.us-east-2.api.aws"),
                                        ("us-gov-west-1", "true", "", "s3-fips", "sts.us-gov-west-1.amazonaws.com"),
                                        ("us-gov-west-1", "true", "true", "s3-fips.dualstack", "sts-fips.us-gov-west-1.api.aws"),
                                        ("cn-north-1", "false", "true", "s3.dualstack", "sts.cn-north-1.api.amazonwebservices.com.cn")):
        store = kit.store("s3://logs", AWS_REGION=region, AWS_USE_FIPS_ENDPOINT=fips, AWS_USE_DUALSTACK_ENDPOINT=dual)
        store.expect("place", f"OK https://logs.{s3}.{region}.amazonaws.* https://{sts}/$")


def test_uploads_ask_for_encryption_and_segments_for_their_class(kit):
    names, seen = ("server-side-encryption", "server-side-encryption-aws-kms-key-id", "storage-class"), []

    def answer(request):
        seen.append([request.headers["x-amz-" + name] for name in names])
        return response(200, "", 'ETag: "e"', f"x-amz-checksum-crc32c: {request.headers['x-amz-checksum-crc32c']}")

    store = kit.store_at(kit.scripted(answer), "kms=alias/logs", "class=STANDARD_IA")
    for call in (f"upload k {kit.write('body', 'x')}", "create k x", "get k"):
        store.expect(call)
    assert seen == [["aws:kms", "alias/logs", "STANDARD_IA"], ["aws:kms", "alias/logs", None], [None] * 3], seen


def test_the_advice_fits_the_refusal(kit):
    s3 = kit.s3()
    store = kit.store_at(s3.endpoint)
    for code, advice in (("SecondLevelDomainForbidden", "addressing.style=virtual"), ("InvalidObjectState", "is archived"),
                         ("AllAccessDisabled", "is disabled"), ("KMS.DisabledException", "kms.key.id"), ("Unheard", "403 Unheard")):
        s3.fail(mode="error", status=403, code=code, count=1)
        assert "need s3:" not in store.expect("get k", f"DENIED .*{advice}")


def test_wrong_options_are_refused_at_once(kit):
    for expected, *arguments in (("URL of a store", "/data"), ("three slashes", "file://data"), ("three slashes", "file:///"),
                                 ("the bucket has", "s3://"), ("the bucket has", f"s3://a:{SECRET}@logs"), ("prefix", "s3://logs/a//b"),
                                 ("prefix", "s3://logs/../b"), ("prefix", "s3://logs/a b"), ("not a region", "s3://logs", "region=a/b"),
                                 ("endpoint", "s3://logs", "endpoint=localhost:1"), ("endpoint", "s3://logs", "endpoint=http://localhost:1/logs"),
                                 ("endpoint", "s3://logs", "endpoint=http://a:secret+@localhost:1"), ("both", "s3://logs", "key=a"),
                                 ("no KMS key", "s3://logs", "encryption=AES256", "kms=k"), ("quotes", "s3://logs", 'kms="k"'),
                                 ("GLACIER_IR", "s3://logs", "class=DEEP_ARCHIVE"), ("a name such as", "s3://logs", "class=a b"),
                                 ("one line", "s3://logs", "key=a\nb", "secret=c")):
        kit.store(*arguments).expect("place", f"UNOPENED .*{expected}")


run_tests(globals())
