/* Whether all brokers see one object store, whether that is this cluster's, and what is amiss with it. */
#include "broker/cli/doctor/exam_internal.h"
#include "proto/codec.h"

#define SAME_PLACE "give it the remote.log.storage settings of the other nodes, mount the directory if it is one, and restart it"

void exam_note_store(struct exam *exam, int32_t node, const struct api_versions_response *facts)
{
    struct store_report **end = &exam->store_reports;
    while (*end) end = &(*end)->next;
    *end = arena_alloc(client_arena(exam->client), sizeof **end);
    **end = (struct store_report){.node = node, .access = store_access_of(facts->skiff_store_access)};
    exam->store_traits |= facts->skiff_store_traits;
}

/* For a cluster of which no broker sees its own store. */
static const char *cure_for_store(enum store_access access)
{
    if (access == STORE_ACCESS_OTHER_CLUSTER)
        return "give this cluster another remote.log.storage.url. Only if the other cluster is permanently lost: skiff store take-over";
    if (access == STORE_ACCESS_BEHIND)
        return "if the original still runs, stop this copy, or give it another remote.log.storage.url. If this cluster is an old copy and "
               "the original is lost: skiff recover. If this is the original, stop the copy, and run: skiff store take-over";
    return "check remote.log.storage.url on all nodes. If it is right: skiff store take-over";
}

static void examine_store_report(struct exam *exam, const struct store_report *report, bool has_owner)
{
    const char *text = EXAM_TEXT(exam, "the object store of node %d %s", report->node, store_access_text(report->access));
    if (store_access_keeps_out(report->access))
        exam_add(exam, FINDING_DEGRADED, "store-owner", report->node,
                 EXAM_TEXT(exam, "%s: the node writes and deletes nothing there", text),
                 has_owner ? SAME_PLACE : cure_for_store(report->access));
    else if (report->access == STORE_ACCESS_UNKNOWN)
        exam_add(exam, FINDING_WARNING, "store-owner", report->node, text,
                 "ask again in half a minute, and read its log lines with [tier]");
    else if (report->access == STORE_ACCESS_NONE && has_owner)
        exam_add(exam, FINDING_WARNING, "store-owner", report->node, text, SAME_PLACE);
}

void exam_store(struct exam *exam)
{
    size_t count = 0, owner_count = 0;
    for (const struct store_report *report = exam->store_reports; report; report = report->next) {
        count++;
        owner_count += report->access == STORE_ACCESS_OWNER;
    }
    for (const struct store_report *report = exam->store_reports; report; report = report->next)
        examine_store_report(exam, report, owner_count > 0);
    if (count > 0 && owner_count == count)
        exam_add(exam, FINDING_OK, "store-owner", EXAM_NO_NODE, "all brokers see the same object store, and it is this cluster's", NULL);
    for (int32_t bit = 1; bit < STORE_TRAITS_END; bit <<= 1) {
        struct store_trait_words words = store_trait_words((enum store_trait)bit);
        if (exam->store_traits & bit) exam_add(exam, FINDING_WARNING, words.check, EXAM_NO_NODE, words.text, words.cure);
    }
}
