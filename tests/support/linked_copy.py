"""For tests of logins: a link has all those of the tools."""
from node_process import Node
from rig import check, eventually, tool


def check_link_login(name, source, config, topic):
    node = Node("linked-" + name.replace(" ", "-"), {"PLAINTEXT": "PLAINTEXT"}, {}).start()
    link = ("old", "--bootstrap-server", node.address("PLAINTEXT"))
    status, output = tool("link", "create", *link, "--source", source, "--source-config", config, "--topic", topic)
    check(f"a link logs in: {name}", status == 0 and eventually(lambda: "ready for a" in tool("link", "status", *link)[1]), output)
    node.stop()
