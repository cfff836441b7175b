#!/usr/bin/env python3
"""Where the S3 store finds credentials, and how it keeps them fresh. Servers on loopback stand in for STS, the container and the machine."""
import json
import re
import sys
import threading
import time
import urllib.parse

sys.dont_write_bytecode = True
from store_kit import KEY_ID, SECRET, response, run_tests, wait_until

KEYS = f"aws_access_key_id = {KEY_ID}\naws_secret_access_key = {SECRET}\n"
ROLE = "arn:aws:iam::123456789012:role/skiff"


class Issuer:
    """Gives out temporary credentials in all three ways, each time new ones, and tells the S3 server of them."""

    def __init__(self, kit, life_s=3600):
        self.kit, self.s3, self.life_s = kit, kit.s3(), life_s
        self.issued, self.asked, self.is_down, self.token = [], 0, False, "web+secret+/="
        self.zone, self.zone_s, self.assumed = "Z", 0, []
        self.gate = threading.Event()
        self.gate.set()
        self.endpoint = kit.scripted(self.answer)
        kit.callback(self.gate.set)
        self.machine = {"AWS_EC2_METADATA_SERVICE_ENDPOINT": self.endpoint + "/"}
        self.container = {"AWS_CONTAINER_CREDENTIALS_FULL_URI": self.endpoint + "/container", "AWS_CONTAINER_AUTHORIZATION_TOKEN": self.token}
        self.web = {"AWS_WEB_IDENTITY_TOKEN_FILE": kit.write("token", self.token + "\n"), "AWS_ROLE_ARN": ROLE}

    def store(self, *arguments, **variables):
        return self.kit.store("s3://skiff", *arguments, AWS_ENDPOINT_URL_S3=self.s3.endpoint, AWS_ENDPOINT_URL_STS=self.endpoint, **variables)

    def issue(self, way):
        self.issued.append(way)
        key_id, token = f"TEMPORARY{len(self.issued)}", f"session+secret+{len(self.issued)}" + "x" * 2000
        self.s3.keys[key_id] = (SECRET, token)
        expiry = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(time.time() + self.life_s + self.zone_s)) + self.zone
        fields = {"AccessKeyId": key_id, "SecretAccessKey": SECRET, "SessionToken" if way == "web" else "Token": token, "Expiration": expiry}
        return response(200, "".join(f"<{name}>{text}</{name}>" for name, text in fields.items()) if way == "web" else json.dumps(fields))

    def answer(self, request):
        self.asked += 1
        self.gate.wait()
        form, roles = dict(urllib.parse.parse_qsl(request.body)), "/latest/meta-data/iam/security-credentials/"
        if self.is_down:
            return response(500)
        if form.get("Action") == "AssumeRoleWithWebIdentity" and form["RoleArn"] == ROLE and form["WebIdentityToken"] == self.token:
            return self.issue("web")
        signer = re.search(r"Credential=(\w+)/\d+/us-east-1/sts/", request.headers.get("Authorization", ""))
        if form.get("Action") == "AssumeRole" and form["RoleArn"] == ROLE and signer:
            assert request.headers["x-amz-security-token"] == self.s3.keys[signer[1]][1]
            self.assumed.append((signer[1], form["RoleSessionName"], form.get("ExternalId"), form.get("DurationSeconds")))
            return self.issue("web")
        if request.path == "/container" and request.headers["Authorization"] == self.token:
            return self.issue("container")
        if (request.command, request.path) == ("PUT", "/latest/api/token") and request.headers["X-aws-ec2-metadata-token-ttl-seconds"]:
            return response(200, "machine+secret+")
        if request.headers["X-aws-ec2-metadata-token"] == "machine+secret+" and request.path in (roles, roles + "broker"):
            return response(200, "broker\n") if request.path == roles else self.issue("machine")
        return response(403, f"<Code>AccessDenied</Code><Message>Not with {form.get('WebIdentityToken')}</Message>")


def test_the_sources_are_asked_in_their_order(kit):
    issuer, variables = Issuer(kit), {}
    issuer.store().expect("list", "LOGIN no credentials for S3. Set ")
    issuer.store(AWS_EC2_METADATA_DISABLED="TRUE", **issuer.machine).expect("list", "LOGIN")
    for more in (issuer.machine, issuer.container, issuer.web):
        variables |= more
        store = issuer.store(**variables)
        store.expect("put k x")
        store.expect("get k")
    issuer.s3.fail(mode="error", status=403, code="AccessDenied")
    kit.write(".aws/credentials", "[default]\n" + KEYS)
    issuer.store(**issuer.container).expect("list", "DENIED The credentials from the AWS profile need")
    issuer.store(**variables).expect("list", "DENIED The credentials from the web identity need")
    kit.write(".aws/config", f"[default]\nrole_arn = {ROLE}\nsource_profile = default\n")
    issuer.store(**variables).expect("list", "DENIED The credentials from the AWS profile's role need")
    variables |= {"AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET}
    issuer.store(**variables).expect("list", "DENIED The credentials from the environment need")
    issuer.store(f"key={KEY_ID}", f"secret={SECRET}", **variables).expect("list", "DENIED The credentials from the settings need")
    assert issuer.issued == ["machine", "container", "web", "web", "web"]


def test_a_role_is_assumed_with_the_credentials_of_its_source(kit):
    issuer = Issuer(kit)
    profiles = {"first": ("source_profile = keys\nexternal_id = a&b\nduration_seconds = 900\nrole_session_name = mine", "OK"),
                "second": ("source_profile = first", "OK"), "machine": ("credential_source = Ec2InstanceMetadata", "OK"),
                "container": ("credential_source = EcsContainer", "LOGIN .*'EcsContainer', the source .* has no credentials"),
                "circle": ("source_profile = circle", "LOGIN .*forms a cycle"), "lost": ("source_profile = x", "LOGIN .*source_profile is 'x'"),
                "odd": ("credential_source = x", "LOGIN .*give EcsContainer"), "mfa": ("source_profile = keys\nmfa_serial = 1", "LOGIN .*mfa")}
    kit.write(".aws/credentials", f"[keys]\n{KEYS}[other]\nrole_arn = other\nsource_profile = keys\n")
    kit.write(".aws/config", "".join(f"[profile {name}]\nrole_arn = {ROLE}\n{lines}\n" for name, (lines, _) in profiles.items()))
    for name, (_, expected) in profiles.items():
        issuer.store(AWS_PROFILE=name, **issuer.machine).expect("list", expected)
    issuer.store(AWS_PROFILE="other").expect("list", "LOGIN .*STS answers 403 .*the role other trusts the source")
    assert issuer.assumed == [(KEY_ID, "mine", "a&b", "900")] * 2 + [(f"TEMPORARY{n}", "skiff", None, None) for n in (2, 4)], issuer.assumed


def test_an_expiry_counts_with_its_zone(kit):
    issuer = Issuer(kit, life_s=2)
    issuer.zone, issuer.zone_s = ".123+05:30", 19800
    store = issuer.store(**issuer.container)
    wait_until(lambda: store.expect("list") and len(issuer.issued) > 1)


def test_profiles_are_read_as_people_write_them(kit):
    issuer = Issuer(kit)
    issuer.s3.keys["SHORT"] = (SECRET, "token=")
    kit.write(".aws/credentials", f"# [a]\n[b]\naws_access_key_id=WRONG\n\n[ a ] ; mine\r\n  aws_access_key_id={KEY_ID} # new\r\n"
                                  f"  ; remark\n  aws_secret_access_key\t=\t{SECRET}\r\n[profile c]\n{KEYS}")
    config = kit.write("config", f"[c]\n{KEYS}[profile d]\ns3 =\n  aws_access_key_id = NESTED\naws_access_key_id = SHORT\n"
                                 f"aws_secret_access_key = {SECRET}\naws_session_token = token=\n[profile b]\nregion = us-east-1\n"
                                 f"[profile web]\nrole_arn = {ROLE}\nweb_identity_token_file = {kit.folder}/token\n"
                                 f"[profile chained]\nrole_arn = {ROLE}\n{KEYS}[profile sso]\nsso_session = x\n[profile bare]\nregion = us-east-1")
    for name, expected in (("a", "OK"), ("d", "OK"), ("web", "OK"), ("bare", "OK"), ("b", "LOGIN .*secret is missing"),
                           ("c", "LOGIN .*AWS_PROFILE is 'c'"), ("chained", "LOGIN .*has role_arn"), ("sso", "LOGIN .*has sso_session")):
        issuer.store(AWS_PROFILE=name, AWS_CONFIG_FILE=config, **issuer.machine).expect("list", expected)
    issuer.store(AWS_SHARED_CREDENTIALS_FILE=kit.write("elsewhere", "[default]\n" + KEYS)).expect("list")
    assert issuer.issued == ["web", "machine"]


def test_a_source_that_fails_says_why_and_ends_the_search(kit):
    issuer = Issuer(kit)
    wrong, by_file = kit.write("wrong", "wrong+secret+"), "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"
    same_server = issuer.endpoint.replace("127.0.0.1", "[::ffff:127.0.0.1]") + "/container"  # but not by a name that is allowed
    for variables, expected in (
            ({"AWS_ACCESS_KEY_ID": KEY_ID}, "LOGIN .*the environment: .*secret is missing"),
            ({"AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_SESSION_TOKEN": "a\r\nb: c"}, "LOGIN .*one line"),
            ({"AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_SESSION_TOKEN": "secret+"}, "IO Check the cred.*InvalidToken"),
            (issuer.web | {"AWS_WEB_IDENTITY_TOKEN_FILE": wrong}, "LOGIN .*STS answers 403 AccessDenied. Check that the role"),
            (issuer.web | {"AWS_WEB_IDENTITY_TOKEN_FILE": wrong + "2"}, "LOGIN .*cannot read the token in .*wrong2: No such file"),
            (issuer.web | {"AWS_ROLE_ARN": ""}, "LOGIN .*no role"),
            (issuer.container | {by_file: wrong}, "LOGIN .*the container's endpoint: .* answers 403"),
            (issuer.container | {by_file: kit.write("lines", "a\nb: c")}, "LOGIN .*not one line"),
            (issuer.container | {"AWS_CONTAINER_CREDENTIALS_FULL_URI": same_server}, "LOGIN .*must have https")):
        issuer.store(**variables, **issuer.machine).expect("list", expected)
    for body in ("", "[1]", '{"AccessKeyId": 1}', "x" * 100000):
        issuer.store(AWS_CONTAINER_CREDENTIALS_FULL_URI=kit.scripted(lambda _, body=body: response(200, body))).expect("list", "LOGIN")
    assert not issuer.issued


def test_the_machine_is_not_asked_through_a_proxy(kit):
    issuer = Issuer(kit)
    proxy = kit.scripted(lambda request: response(502, "<Code>Proxy</Code>"))
    issuer.store(http_proxy=proxy, **issuer.machine).expect("list", "IO .*502 Proxy")
    assert issuer.issued == ["machine"]


def test_credentials_are_renewed_with_the_newest_token_while_other_calls_go_on(kit):
    issuer = Issuer(kit, life_s=3600)
    store = issuer.store(**issuer.web)
    store.expect("list")
    issuer.token = "next+secret+"
    kit.write("token", issuer.token)
    issuer.gate.clear()
    issuer.s3.fail(mode="error", status=400, code="ExpiredToken", count=1)
    store.expect("list", "IO .*ExpiredToken")

    def ask_in_background():
        listed = issuer.s3.counts["LIST"]
        store.expect("cancel")
        store.expect("&list")
        wait_until(lambda: issuer.asked == 2 or issuer.s3.counts["LIST"] > listed)
        return issuer.asked == 2

    wait_until(ask_in_background)
    store.expect("list")
    del issuer.s3.keys["TEMPORARY1"]
    issuer.gate.set()
    wait_until(lambda: store.ask("list") == "OK")


def test_credentials_are_renewed_before_their_end_and_kept_until_it(kit):
    issuer = Issuer(kit, life_s=6)
    store = issuer.store(**issuer.machine)
    started = time.monotonic()
    store.expect("list")
    issuer.is_down, asked = True, issuer.asked
    wait_until(lambda: store.ask("list") != "OK" or issuer.asked > asked)
    answer = store.ask("list")
    assert answer == "OK" or time.monotonic() - started > 5, answer  # on a slow machine they may have ended already
    wait_until(lambda: store.ask("list").startswith("LOGIN no credentials for S3 from the machine's metadata"))
    assert issuer.asked - asked <= 2 + (time.monotonic() - started - 5)
    issuer.is_down = False
    wait_until(lambda: store.ask("list") == "OK")


def test_keys_that_are_replaced_in_their_file_are_found(kit):
    issuer = Issuer(kit)
    kit.write(".aws/credentials", "[default]\n" + KEYS)
    store = issuer.store()
    store.expect("list")
    issuer.s3.keys = {"NEXT": (SECRET, None)}
    kit.write(".aws/credentials", "[default]\n" + KEYS.replace(KEY_ID, "NEXT"))
    wait_until(lambda: store.ask("list") == "OK")


run_tests(globals())
