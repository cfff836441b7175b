/* What `skiff consumer-groups` knows of a group, and the tables that show it. Slices live in the client's arena. */
#ifndef SKIFF_BROKER_CLI_GROUPS_GROUP_REPORT_H
#define SKIFF_BROKER_CLI_GROUPS_GROUP_REPORT_H

#include "broker/cli/groups/group_table.h"
#include "broker/client/client.h"
#include "broker/client/group_rows.h"

struct group_report_member {
    const struct describe_groups_response_members *member;
    const struct consumer_protocol_assignment *assignment; /* NULL: none, or not a consumer's */
    const struct consumer_protocol_assignment *target;     /* NULL in a classic group */
};
struct group_report {
    struct arena *arena;
    enum group_style style; /* only Skiff's has more than one table */
    const struct describe_groups_response_groups *group;
    const struct consumer_group_describe_response_groups *consumer; /* NULL: a classic group */
    const struct client_node *coordinator;
    struct group_rows rows; /* sorted */
    struct group_report_member *members;
    size_t member_count;
};

/* "orders:0,1;returns:3", or "-". Takes NULL. */
struct slice group_report_assignment(struct arena *arena, const struct consumer_protocol_assignment *assignment);
/* Kafka's table of offsets. Verbose: also the lag in seconds, the state, the members and the last rebalances. */
void group_report_print_offsets(const struct group_report *report, bool is_verbose);
/* Kafka's table of members. Verbose: also what each member is assigned. */
void group_report_print_members(const struct group_report *report, bool is_verbose);
/* Kafka's table of the state. Verbose: also the last rebalances. */
void group_report_print_state(const struct group_report *report, bool is_verbose);

#endif
