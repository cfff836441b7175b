#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""No config lets strangers in without a word: certificates, settings that cannot be obeyed, HTTP, the image."""
import json
import os
import re
import shutil
import ssl
import subprocess
import urllib.error
import urllib.request

from caller import Caller, tls_context
from node_process import Node
from rig import (
    AUTHORIZER,
    certificate,
    check,
    eventually,
    finish,
    jaas,
    matches,
    openssl,
    properties,
    read,
    reserve_port,
    same,
    tool,
    write,
)

PRINT_CONFIG = os.path.join(os.path.dirname(__file__), "../../../deploy/container/root/etc/kafka/docker/print-config")
HTTP, REGISTRY = reserve_port(), reserve_port()

for authority in ("ca", "old-ca", "imported-ca"):
    certificate(authority, "/CN=" + authority)
node = Node("node", {"INNER": "PLAINTEXT", "SASL": "SASL_PLAINTEXT", "SSL": "SSL", "OPEN": "SSL"}, {
    **AUTHORIZER, "super.users": "User:ANONYMOUS", "sasl.enabled.mechanisms": "PLAIN", "sasl.jaas.config": jaas("Plain", user_ann="x"),
    "ssl.keystore.location": certificate("node", "/CN=node", "ca"), "listener.name.ssl.ssl.client.auth": "required",
    "ssl.truststore.location": "node.p12", "ssl.truststore.password": "secret", "audit.log.file": "audit.log",
    "admin.http.listener": f"127.0.0.1:{HTTP}", "admin.http.records": "write", "schema.registry.listener": f"127.0.0.1:{REGISTRY}"})


def skiff(command, *words):
    return tool(command, "--bootstrap-server", node.address("INNER"), *words)[1]


def restart(changes):
    node.stop()
    node.settings.update(changes)
    node.start()


def http(port, path, body=None, method=None):
    data = body and json.dumps(body).encode()
    request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", data, {"Content-Type": "application/json"}, method=method)
    try:
        with urllib.request.urlopen(request, timeout=60) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def gets_in(path):
    context = tls_context()
    context.set_ciphers("DEFAULT:@SECLEVEL=0")
    context.load_cert_chain(path)
    try:
        return Caller(node.ports["SSL"], context).is_served()
    except (ssl.SSLError, ConnectionError):
        return False


def keystore_as_truststore():
    openssl("pkcs12", "-export", "-in", "node.pem", "-certfile", "ca.crt", "-out", "node.p12", "-passout", "pass:secret")
    if shutil.which("keytool"):
        subprocess.run("keytool -importcert -noprompt -file imported-ca.crt -keystore node.p12 -storepass secret".split(),
                       check=True, capture_output=True)
    node.start()
    same("a keystore as truststore trusts its own certificate, and not its issuer", [True, False],
         [gets_in(write("chain.pem", read("node.pem") + read("ca.crt"))), gets_in(certificate("customer", "/CN=customer", "ca"))])
    check("the log says why", eventually(lambda: "its certificate is refused: " in node.log()))
    if shutil.which("keytool"):
        check("it trusts what keytool has imported", gets_in(certificate("partner", "/CN=partner", "imported-ca")))
    else:
        print("ok - ports: it trusts what keytool has imported # SKIP keytool is not installed")


def expired(name, issuer):
    """The certificate, signed again for January 2020."""
    write("index", "")
    write("ca.conf", "[c]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\ndefault_md=sha256\npolicy=p\n[p]\nCN=supplied\n"
                     f"[e]\nbasicConstraints=CA:{str(name == issuer).upper()}\n")
    openssl("req", "-new", "-key", name + ".key", "-subj", "/CN=" + name, "-out", "request")
    return openssl(*f"ca -batch -notext -config ca.conf -name c -extensions e -in request -cert {issuer}.crt -keyfile {issuer}.key".split(),
                   "-startdate", "200101000000Z", "-enddate", "200201000000Z").decode()


def certificates_as_java():
    for name, path, is_in in (("whose authority has expired", certificate("late", "/CN=late", "old-ca"), True),
                              ("that has expired", write("old.pem", read("customer.key") + expired("customer", "ca")), False),
                              ("with RSA of 1024 bits", certificate("small", "/CN=small", "ca", key=("rsa:1024",)), True),
                              ("with RSA of 768 bits", certificate("tiny", "/CN=tiny", "ca", key=("rsa:768",)), False)):
        same(f"a certificate {name} is {'taken' if is_in else 'refused'}", is_in, gets_in(path))


def reports():
    ports = (r"INNER \(PLAINTEXT\) .*super user ANONYMOUS, and can read, write", r"SASL \(SASL_PLAINTEXT\) .*nothing is allowed",
             r"SSL \(SSL\) .*nothing is allowed", r"OPEN \(SSL\) .*super user", r"CONTROLLER .*change the cluster",
             f"registry on 127.0.0.1:{REGISTRY}.*what ACLs allow", f"HTTP port on 127.0.0.1:{HTTP}.*read and write records")
    for name, text in (("--check-config", tool("server", "--check-config", node.config())[1]), ("doctor", skiff("doctor"))):
        check(f"{name} says what each port allows without a login", all(re.search(port, text) for port in ports), text)
    other = node.config(**{"ssl.keystore.location": certificate("elsewhere", "/CN=node", "ca", "DNS:elsewhere")})
    same("--check-config warns of a certificate that lacks the advertised host", [True, False],
         ["its certificate does not name" in text for text in (tool("server", "--check-config", other)[1], node.log())])
    matches("the log warns of an open controller", "WARN [^\n]*listener CONTROLLER", node.log())


def acls_tool():
    def of_cluster():
        return re.findall(r"principal=User:(\w+)", skiff("acls", "--list", "--cluster"))
    skiff("acls", *"--add --allow-principal User:monitor --operation Describe --cluster kafka-cluster".split())
    for action in ("--add --allow-principal User:team", "--remove --force"):
        skiff("acls", *f"{action} --topic team. --cluster --resource-pattern-type prefixed".split())
        same(f"acls {action} with a prefix leaves the cluster alone", ["monitor"], of_cluster())
    skiff("acls", *"--remove --force --producer --topic team --cluster".split())
    same("so does --producer", ["monitor"], of_cluster())


def registry():
    def register(subject, schema, **more):
        return http(REGISTRY, f"/subjects/{subject}/versions", {"schema": json.dumps(schema), **more})[0]
    salary = {"type": "fixed", "name": "Salary", "size": 8}
    same("a visitor of a registry that has inherited PLAINTEXT is no super user", 403, register("payroll-value", salary))
    skiff("acls", *"--add --allow-principal User:ANONYMOUS --topic payroll --topic public --topic short".split())
    check("a right on a topic covers its subject in a context", eventually(lambda: register(":.staging:payroll-value", salary) == 200))
    register("payroll-value", salary)
    register("public-value", ["null", "Salary"], references=[{"name": "Salary", "subject": "payroll-value", "version": 1}])
    assert eventually(lambda: http(REGISTRY, "/config/short", {"alias": "payroll-value"}, "PUT")[0] == 200)
    skiff("acls", *"--add --allow-principal User:ANONYMOUS --topic *".split())
    skiff("acls", *"--add --deny-principal User:ANONYMOUS --topic payroll".split())
    check("so does a denial", eventually(lambda: http(REGISTRY, "/subjects/:.staging:payroll-value/versions/1")[0] == 403))
    same("format=resolved needs a right on the references", [200, 403],
         [http(REGISTRY, "/subjects/public-value/versions/1" + query)[0] for query in ("", "?format=resolved")])
    status, text = http(REGISTRY, "/subjects/short/versions/1")
    check("a refusal does not name the subject behind an alias", status == 403 and "payroll" not in text, text)


def settings():
    for name, value, stops_old_node in (
            ("create.topic.policy.class.name", "a.B", False), ("client.quota.callback.class", "a.B", False),
            ("group.consumer.assignors", "range,a.B", False), ("listener.name.ssl.ssl.provider", "BCJSSE", False),
            ("listener.name.outer.ssl.keystore.location", "a", False),
            ("listener.name.sasl.scram_sha_256.sasl.jaas.config", "a", False), ("remote.log.storage.system.enable", "true", False),
            ("listener.name.opne.ssl.client.auth", "required", True), ("listener.name.inner.ssl.client.auth", "required", True)):
        old, new = (tool("server", "--check-config", node.config(**{name: value}, **more)) for more in ({}, {"log.dirs": "new"}))
        check(f"{name} stops {'every' if stops_old_node else 'only a new'} node",
              (old[0], new[0]) == (stops_old_node, 1) and name in old[1] and name in new[1], (old, new))
    new = Node("new", {"PLAINTEXT": "PLAINTEXT"}, {"alter.config.policy.class.name": "a.B"})
    same("a real start is refused, also the second time", [1, 1], [new.launch().process.wait(60) for _ in range(2)])


def controller_with_settings_of_brokers():
    def verdict(demand, name):
        own = {"process.roles": "controller", "listeners": f"CONTROLLER://{node.address('CONTROLLER')}", "log.dirs": "new-controller",
               "listener.security.protocol.map": "CONTROLLER:SSL", "listener.name.controller.ssl.client.auth": demand, name: "required"}
        kept = {key: value for key, value in node.settings.items() if key.startswith(("node.", "controller.", "ssl."))}
        return tool("server", "--check-config", properties("controller.properties", {**kept, **own}))[0]

    same("a controller carries the settings of brokers' listeners", 0,
         verdict("required", "listener.name.replication-9091.ssl.client.auth"))
    same("but not a demand for certificates that its own listener lacks", 1, verdict("none", "listener.name.controler.ssl.client.auth"))


def bitnami():
    clients = reserve_port()
    image = Node("image", {"CLIENT": "SASL_PLAINTEXT"}, {"sasl.mechanism.inter.broker.protocol": "PLAIN", "broker.rack": "a\r\\"})
    image.settings["listeners"] += f",SASL_PLAINTEXT://127.0.0.1:{clients}"
    image.settings["listener.security.protocol.map"] += ",SASL_PLAINTEXT:SASL_PLAINTEXT"
    variables = {"KAFKA_CFG_" + name.upper().replace(".", "_"): str(value) for name, value in image.settings.items()}
    variables.update(PATH=os.environ["PATH"], KAFKA_CLIENT_USERS="ann,bob", KAFKA_CLIENT_PASSWORDS=r'a"\b,bob]pw')
    config = write("printed.properties", subprocess.run([PRINT_CONFIG], env=variables, capture_output=True, check=True).stdout)
    image.config = lambda: config
    image.start()
    same("the image obeys KAFKA_CFG_* and Bitnami's users", [False, 0, 0],
         [Caller(clients).is_served(), Caller(clients).plain("ann", r'a"\b')["ErrorCode"],
          Caller(image.ports["CLIENT"]).scram(512, "bob", "bob]pw")["ErrorCode"]])
    matches("no value runs into the next line", r"broker.rack=a \\\\\n", read(config))
    image.stop()


keystore_as_truststore()
reports()
acls_tool()
registry()
settings()
controller_with_settings_of_brokers()
skiff("topics", "--create", "--topic", "t")
same("a record that is sent over HTTP is in the audit log", (200, [("Write", "t")]),
     (http(HTTP, "/topics/t/records", "x")[0], [(each["operation"], each["resource"]) for each in node.audit() if each["event"] == "http"]))
restart({"ssl.truststore.location": write("trust.pem", read("ca.crt") + expired("old-ca", "old-ca")),
         "listener.name.http.ssl.client.auth": "required", "create.topic.policy.class.name": "a.B"})
certificates_as_java()
same("HTTP that demands certificates without TLS serves nobody", [403, 403], [http(HTTP, p)[0] for p in ("/metrics", "/topics/t/records")])
matches("a node with data logs an error for a setting that it ignores", "ERROR [^\n]*create.topic.policy", node.log())
matches("and doctor shows it", "warning +node 1, create.topic.policy", skiff("doctor"))
node.stop()
bitnami()
finish()
