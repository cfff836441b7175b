#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""A login at the console is never weaker than at the listener that it stands for; the console on a port of its own."""

import contextlib
import http.client

from rig import certificate, check, eventually, finish, matches, read, reserve_port, same, tool, write
from secured import Visitor, secured_cluster

DEMAND = {"listener.name.client.ssl.client.auth": "required"}
NO_TLS = {"admin.http.tls": "false"}
PROXY = "127.0.0.3"
PASSWORD = {"user": "viewer", "password": "viewer-secret"}

cluster = secured_cluster(1)
[node] = cluster.nodes
usual = dict(node.settings)
ann = certificate("ann", "/CN=ann", "ca")


@contextlib.contextmanager
def running(settings):
    node.settings = {**usual, **settings}
    node.start()
    yield
    node.stop()


def protocols(client):
    return {"listener.security.protocol.map": f"BROKER:SASL_SSL,CLIENT:{client},CONTROLLER:SASL_SSL"}


def check_config(settings):
    node.settings = dict(usual)
    return tool("server", "--check-config", node.config(**settings))[1]


def config_checks():
    other = certificate("other", "/CN=other").replace(".pem", ".crt")
    demanded = {**DEMAND, "listener.name.http.ssl.client.auth": "required"}
    plain = {**NO_TLS, **protocols("SASL_PLAINTEXT")}
    allowed, refused = "users of listener CLIENT log in", "refuses passwords, because .*"
    cases = {
        "TLS on both": ({}, allowed),
        "no TLS at the console": (NO_TLS, refused + "demands TLS.*admin.http.login.without=tls"),
        "a listener that is moving to TLS": ({**NO_TLS, "ssl.transition": "use"}, refused + "has SCRAM"),
        "SCRAM without TLS": (plain, refused + "has SCRAM.*admin.http.login.without=tls"),
        "PLAIN without TLS": ({**plain, "listener.name.client.sasl.enabled.mechanisms": "PLAIN"}, allowed),
        "no certificate at the console": (DEMAND, refused + "admin.http.login.without=certificate"),
        "certificates on both": (demanded, allowed),
        "those of another CA": ({**demanded, "listener.name.http.ssl.truststore.location": other}, refused + "without=certificate"),
        "one guard waived of two": ({**DEMAND, **NO_TLS, "admin.http.login.without": "tls"}, refused + "without=tls,certificate"),
        "passwords only between brokers": (protocols("SSL"), refused + "admin.http.login.listener=BROKER"),
        "that listener by name": ({**protocols("SSL"), "admin.http.login.listener": "BROKER"}, "users of listener BROKER log in"),
        "a required login that is refused": ({**NO_TLS, "admin.http.login": "required"}, "WARN.*nobody can log in.*without=tls"),
        "a guard that does not exist": ({"admin.http.login.without": "password"}, "admin.http.login.without.*tls.*certificate"),
    }
    for name, (settings, expected) in cases.items():
        matches(f"--check-config judges {name}", expected, check_config(settings))


def hidden_listener():
    """Only the config is checked, so nothing listens on all interfaces."""
    others = f"BROKER://{node.address('BROKER')},LOCAL://127.0.0.1:{reserve_port()},CONTROLLER://{node.address('CONTROLLER')}"
    local = {
        **DEMAND,
        **NO_TLS,
        "listeners": f"{others},CLIENT://:{node.ports['CLIENT']}",
        "listener.security.protocol.map": "BROKER:SASL_SSL,LOCAL:SASL_PLAINTEXT,CLIENT:SASL_SSL,CONTROLLER:SASL_SSL",
    }
    public = {**local, "admin.http.listener": f"0.0.0.0:{reserve_port()}"}
    allowed = "users of listener LOCAL log in"
    matches("a console on loopback stands for a listener there", allowed, check_config(local))
    matches("a public one stands for the public listener", "refuses passwords, because listener CLIENT also demands", check_config(public))
    proxied = check_config({**local, "admin.http.trusted.proxies": "127.0.0.1"})
    matches("and so does one behind a proxy", "refuses passwords, because listener CLIENT also demands", proxied)
    said = check_config({**public, "listeners": others})
    matches("and for none without that", "refuses passwords, because .*on loopback.*admin.http.login.listener=LOCAL", said)
    matches("unless it is named", allowed, check_config({**public, "admin.http.login.listener": "LOCAL"}))


def refusals():
    with running(NO_TLS):
        status, answer = Visitor(node).send_login(PASSWORD)
        matches("a weaker login is refused, with the setting", "^403 .*admin.http.login.without=tls", f"{status} {answer['error']}")
        session = Visitor(node).ask("/session")[1]
        same("the page asks for no password, and can say why", ("off", answer["error"]), (session["login"], session["login_refusal"]))
        said = tool("doctor", "--bootstrap-server", cluster.address, "--command-config", cluster.client_config)[1]
        matches("doctor names the setting", "console refuses passwords.*admin.http.login.without=tls", said)
    with running({**DEMAND, **NO_TLS, "admin.http.login.without": "tls,certificate"}):
        same("which allows it", 200, Visitor(node).log_in("viewer"))
        matches("the node warns that its registry takes a password alone", "listener.name.registry.ssl.client.auth=required", node.log())


def proxy_with_certificate():
    proxy = {"admin.http.trusted.proxies": PROXY, "admin.http.login.listener": "CLIENT"}
    settings = {**DEMAND, **proxy, "listener.name.http.ssl.client.auth": "required"}
    own = certificate("proxy", "/CN=proxy", "ca")
    with running(settings):
        status, answer = Visitor(node, PROXY, own).send_login(PASSWORD)
        matches("a proxy's certificate is not the user's", "^403 .*admin.http.login.without=certificate", f"{status} {answer}")
        direct = Visitor(node, certificate=ann)
        same("who gets in without the proxy", [200, 200], [direct.log_in("viewer"), direct.ask("/topics")[0]])
        proxied = Visitor(node, PROXY, own)
        proxied.headers = direct.headers
        same("but cannot take that session through it", 403, proxied.ask("/topics")[0])
    with running({**settings, "admin.http.login.without": "certificate"}):
        same("the setting allows a login through the proxy", 200, Visitor(node, PROXY, own).log_in("viewer"))


def registry_with_fewer_authorities():
    certificate("partners", "/CN=partners")
    settings = {f"listener.name.{name}.ssl.client.auth": "required" for name in ("client", "http", "registry")}
    settings["ssl.truststore.location"] = write("both.crt", read("ca.crt") + read("partners.crt"))
    for truststore, expected in (None, 200), ("ca.crt", 403):
        with running({**settings, "listener.name.registry.ssl.truststore.location": truststore}):
            partner = Visitor(node, certificate=certificate("partner", "/CN=partner", "partners"))
            assert partner.log_in("viewer") == 200
            statuses = eventually(lambda partner=partner: {partner.ask("/schemas")[0]} - {503})
            same(f"a password and certificate get {expected} where the registry trusts {truststore or 'the same'}", {expected}, statuses)


def status_at_monitoring_port(path):
    with contextlib.closing(http.client.HTTPConnection(node.settings["admin.http.listener"], timeout=60)) as connection:
        connection.request("GET", path)
        return connection.getresponse().status


def own_listener():
    console = {"admin.http.console.listener": f"127.0.0.1:{reserve_port()}", "admin.http.console.tls": "true"}
    settings = {**DEMAND, **NO_TLS, **console, "listener.name.console.ssl.client.auth": "required"}
    with running(settings):
        statuses = [status_at_monitoring_port(path) for path in ("/metrics", "/health", "/", "/session", "/topics")]
        same("with a console port, the other has only probes and metrics", [200, 200, 404, 404, 404], statuses)
        visitor = Visitor(node, certificate=ann)
        statuses = [visitor.log_in("viewer"), visitor.ask("/topics")[0], visitor.ask("/metrics")[0]]
        same("and the console has its own TLS, and no metrics", [200, 200, 404], statuses)
        with contextlib.suppress(OSError):
            check("a password without a certificate does not get in", False, Visitor(node).log_in("viewer"))
    matches("--check-config tells the ports apart", "HTTP port on .*can see metrics\n.*console's port", check_config(settings))
    said = check_config({**console, "admin.http.console.listener": "9645"})
    matches("and refuses a wrong address", "admin.http.console.listener=9645: give HOST:PORT", said)


for part in config_checks, hidden_listener, refusals, proxy_with_certificate, registry_with_fewer_authorities, own_listener:
    part()
finish()
