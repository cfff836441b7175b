/* Reads the options of `skiff consumer-groups`, and checks them against each other before the cluster is asked. */
#ifndef SKIFF_BROKER_CLI_GROUPS_GROUP_OPTIONS_H
#define SKIFF_BROKER_CLI_GROUPS_GROUP_OPTIONS_H

#include "broker/cli/command/bootstrap.h"
#include "broker/cli/groups/group_table.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum group_option {
#define GROUP_OPTION(name, id, argument, goes_with, help) GROUP_OPTION_##id,
#include "broker/cli/groups/group_options.def"
#undef GROUP_OPTION
    GROUP_OPTION_COUNT
};

struct group_options {
    enum group_option action; /* GROUP_OPTION_LIST to GROUP_OPTION_VALIDATE_REGEX */
    enum group_option reset;  /* GROUP_OPTION_TO_EARLIEST to GROUP_OPTION_FROM_FILE; only if the action is a reset */
    bool has[GROUP_OPTION_COUNT];
    const char *value[GROUP_OPTION_COUNT]; /* NULL: none */
    struct cli_command command;            /* only its name, for messages */
    struct bootstrap bootstrap;
    enum group_style style;
    struct slice *groups;
    size_t group_count;
    struct group_scope *topics;
    size_t topic_count;
    int64_t number; /* of the reset: an offset, a number of records, a time or a duration in ms */
    bool is_offset_or_time;                      /* a number that no log has reached may be milliseconds since 1970 */
    bool takes_share_groups, is_new_share_group; /* for `skiff group reset` */
    bool refuses_future;                         /* a time that has not come yet, which Kafka's tool takes for the end */
};

#define GROUP_STATE_NAMES "PreparingRebalance, CompletingRebalance, Stable, Dead, Empty, Assigning, Reconciling and NotReady"
/* Whether each item of "a,b" is one of them, in any letter case. Takes NULL. */
bool group_options_are_states(const char *text);

/* Whether the name is an item of "a,b", in any letter case. A list without items, or NULL, chooses every name. */
bool group_options_choose(struct arena *arena, struct slice name, const char *list);
/* Returns like cli_parse(). The options live in the arena. */
NODISCARD bool group_options_parse(int argc, char **argv, struct arena *arena, struct group_options *options, int *status);

#endif
