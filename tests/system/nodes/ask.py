#!/usr/bin/env python3
"""Admin requests that librdkafka does not have, for the scenarios in this folder. The status is 1 if the answer has an error.

    ask.py ADDRESS set BROKER|all NAME=VALUE
    ask.py ADDRESS reassign TOPIC PARTITION BROKER...
"""
import sys

from wire_peer import Peer, error_codes

BROKER_RESOURCE, SET = 4, 0


def set_setting(peer, broker, assignment):
    name, value = assignment.split("=", 1)
    resource = {"ResourceType": BROKER_RESOURCE, "ResourceName": "" if broker == "all" else broker,
                "Configs": [{"Name": name, "ConfigOperation": SET, "Value": value}]}
    return peer.must("IncrementalAlterConfigs", 1, {"Resources": [resource]})


def reassign(peer, topic, partition, *brokers):
    wish = {"PartitionIndex": int(partition), "Replicas": [int(b) for b in brokers]}
    return peer.must("AlterPartitionReassignments", 0, {"Topics": [{"Name": topic, "Partitions": [wish]}]})


answer = {"set": set_setting, "reassign": reassign}[sys.argv[2]](Peer(sys.argv[1]), *sys.argv[3:])
print(answer)
sys.exit(any(code for _, code in error_codes(answer)))
