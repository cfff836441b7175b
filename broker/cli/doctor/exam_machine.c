/* A node's clock, ports and settings. Kafka and older nodes leave them out. */
#include "broker/cli/doctor/exam_internal.h"
#include "common/config/review.h"

#define SKEW_MS_MAX 2000

/* The node has read its clock between the question and the answer, so a slow network cannot look like skew. */
static void examine_clock(struct findings *exam, int32_t node, int64_t told_ms, int64_t asked_ms)
{
    int64_t ahead_ms = told_ms - env_wall_ms(client_env(exam->client)), behind_ms = asked_ms - told_ms;
    if (ahead_ms <= SKEW_MS_MAX && behind_ms <= SKEW_MS_MAX)
        findings_note(exam, "clock", node, "the clock of node %d agrees with this host's", node);
    else
        findings_add(exam, PROBLEM_CLOCK, node, "the clock of node %d is %.0f s %s this host's", node,
                     (double)(ahead_ms > 0 ? ahead_ms : behind_ms) / 1000, ahead_ms > 0 ? "ahead of" : "behind");
}

void exam_config(struct findings *exam, int32_t node, const struct api_versions_response *facts)
{
    if (!facts || facts->skiff_findings_count == 0)
        findings_note(exam, "not-checked", node, "node %d does not tell this client about its ports: run skiff server --check-config there",
                      node);
    for (int32_t i = 0; facts && i < facts->skiff_findings_count; i++) {
        const struct api_versions_response_skiff_findings *found = &facts->skiff_findings[i];
        enum problem_id id = found->kind == CONFIG_ALLOWS_FAULTS     ? PROBLEM_FAULTS
                             : found->kind == CONFIG_UNLIMITED_LINKS ? PROBLEM_LINK_LIMITS
                             : found->kind == CONFIG_DISAGREES       ? PROBLEM_OTHER_SETTING
                             : found->kind < CONFIG_IGNORED          ? PROBLEM_PORT
                                                                     : PROBLEM_IGNORED_SETTING;
        if (found->kind == CONFIG_PORT_AS_EXPECTED)
            findings_note(exam, "port", node, "node %d, %.*s", node, SLICE_ARG(found->text));
        else
            findings_add(exam, id, node, "node %d, %.*s", node, SLICE_ARG(found->text))->kind.advice =
                EXAM_TEXT(exam, "%.*s", SLICE_ARG(found->advice));
    }
}

/* The shared checks report a node that is silent, and a user who lacks the right. */
void exam_machine(struct findings *exam, int32_t node)
{
    int64_t asked_ms = env_wall_ms(client_env(exam->client));
    struct api_versions_response *facts;
    struct describe_log_dirs_response *dirs;
    if (admin_node_facts(exam->client, node, &facts)) return;
    if (facts->skiff_clock_ms > 0)
        examine_clock(exam, node, facts->skiff_clock_ms, asked_ms);
    else if (admin_describe_log_dirs(exam->client, node, false, &dirs) == KAFKA_CLUSTER_AUTHORIZATION_FAILED)
        return;
    else
        findings_add(exam, PROBLEM_NO_CLOCK, node, "node %d does not report its clock and its open files", node);
    exam_config(exam, node, facts);
}
