"""A client of the schema registry, and nodes that serve one."""
import http.client
import json
import re

from node_process import Node
from rig import reserve_port

MEDIA_TYPE = "application/vnd.schemaregistry.v1+json"


class RegistryNode(Node):
    def __init__(self, name, protocols, settings, node_id=1):
        self.registry_port, self.admin_port = reserve_port(), reserve_port()
        super().__init__(name, protocols, {"schema.registry.listener": f"127.0.0.1:{self.registry_port}",
                                           "admin.http.listener": f"127.0.0.1:{self.admin_port}", **settings}, node_id=node_id)

    def metric(self, name):
        connection = http.client.HTTPConnection("127.0.0.1", self.admin_port, timeout=60)
        connection.request("GET", "/metrics")
        found = re.search(rf"^{re.escape(name)} (\S+)$", connection.getresponse().read().decode(), re.M)
        connection.close()
        return float(found.group(1)) if found else None


class Visitor:
    """Keeps its connection as long as the node does."""

    def __init__(self, node, headers=None, tls=None):
        address = ("127.0.0.1", node.registry_port)
        self.connection = http.client.HTTPSConnection(*address, timeout=60, context=tls) if tls else http.client.HTTPConnection(*address, timeout=60)
        self.headers, self.response, self.message = {"Content-Type": MEDIA_TYPE, **(headers or {})}, None, ""

    def ask(self, method, target, body=None):
        """The answer, or ("error", its code)."""
        try:
            self.connection.request(method, target, json.dumps(body) if isinstance(body, dict) else body, self.headers)
            self.response = self.connection.getresponse()
            answer = json.loads(self.response.read())
        except (OSError, http.client.HTTPException) as error:
            self.connection.close()
            raise OSError(error) from error
        if self.response.status == 200:
            return answer
        self.message = answer["message"]
        return error_of(answer["error_code"])

    def get(self, target):
        return self.ask("GET", target)

    def register(self, subject, schema):
        return self.ask("POST", f"/subjects/{subject}/versions", {"schema": schema})


def error_of(code):
    return ("error", code)


def record(name, doc=""):
    """In the form in which the registry stores it."""
    return json.dumps({"type": "record", "name": name, **({"doc": doc} if doc else {}), "fields": []}, separators=(",", ":"))
