/* Where the manual explains each finding. tests/lint/links.py checks the headings. */
#include "broker/cli/doctor/exam_internal.h"
#include "common/array.h"
#include "common/str.h"

static const struct {
    const char *checks, *link;
} LINKS[] = {
    {"bootstrap", "docs/operate/troubleshooting.md#connection-to-node--1-could-not-be-established"},
    {"unresolved,unreachable,not-a-broker,wrong-node,wrong-cluster,loopback",
     "docs/operate/troubleshooting.md#unknownhostexception-failed-to-resolve"},
    {"rebalances", "docs/operate/troubleshooting.md#the-group-keeps-rebalancing"},
    {"not-checked", "docs/operate/troubleshooting.md#not-checked"},
    {"clock", "docs/operate/troubleshooting.md#the-clock-of-a-node-is-ahead-or-behind"},
    {"upgrade", "docs/operate/upgrade.md#feature-levels"},
    {"ignored-setting", "docs/operate/upgrade.md#settings-that-stop-a-node"},
    {"disk-hangs", "docs/operate/disks.md#a-disk-hangs"},
    {"unconfirmed-tails", "docs/operate/corruption.md#unconfirmed-tails"},
    {"port", "docs/operate/security.md#set-up-a-secure-node"},
    {"faults", "docs/use/faults.md#access"},
    {"store-owner", "docs/operate/tiered-storage.md#who-owns-the-store"},
    {"store-versions,store-conditions,store-checksums", "docs/operate/tiered-storage.md#what-a-bucket-may-lack"},
    {"offline", "docs/operate/runbook.md#skiffpartitionsoffline"},
    {"under-min-isr", "docs/operate/runbook.md#skiffunderminisr"},
    {"under-replicated", "docs/operate/runbook.md#skiffunderreplicated"},
    {"few-voters", "docs/operate/runbook.md#skifffewvoters"},
    {"controller", "docs/operate/runbook.md#skiffnoactivecontroller"},
    {"rollback", "docs/operate/runbook.md#skiffmetadatarolledback"},
    {"node-down", "docs/operate/runbook.md#skiffnodedown"},
    {"version", "docs/operate/runbook.md#skiffmixedversions"},
    {"saturated", "docs/operate/production.md#use-more-cores"},
    {"open-files", "docs/operate/runbook.md#skiffoutoffiles"},
    {"disk-failed", "docs/operate/runbook.md#skiffdiskfailed"},
    {"disk-full", "docs/operate/runbook.md#skiffdiskfull"},
    {"disk-filling", "docs/operate/runbook.md#skiffdiskfullsoon"},
    {"disk-space", "docs/operate/runbook.md#skiffdiskfilling"},
    {"damaged", "docs/operate/runbook.md#skiffreplicadamaged"},
    {"hanging-transactions", "docs/operate/runbook.md#skifftransactionhangs"},
    {"set-aside", "docs/operate/runbook.md#skiffrecordssetaside"},
    {"store", "docs/operate/runbook.md#skiffstorefailing"},
};

const char *exam_link(const struct finding *finding)
{
    if (finding->level == FINDING_OK) return NULL;
    for (size_t i = 0; i < ARRAY_COUNT(LINKS); i++)
        if (str_list_has(slice_str(LINKS[i].checks), slice_str(finding->check))) return LINKS[i].link;
    return "docs/operate/troubleshooting.md#skiff-doctor";
}
