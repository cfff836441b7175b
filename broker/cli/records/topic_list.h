/* The topics that `skiff consume` reads: those that its words name, or with --regex those that they match. */
#ifndef SKIFF_BROKER_CLI_RECORDS_TOPIC_LIST_H
#define SKIFF_BROKER_CLI_RECORDS_TOPIC_LIST_H

#include "broker/cli/admin/names.h"
#include "broker/cli/records/topic_access.h"
#include "common/map.h"

#include <regex.h>

#define TOPIC_LIST_REFRESH_US 5000000

struct listed_topic {
    const char *name;
    int32_t partition_count;
};

/* What a broker last said of a wanted topic. */
struct seen_topic {
    struct listed_topic topic;
    struct uuid id;
};

/* All zero before it is opened. Its memory is in the console's arena. */
struct topic_list {
    struct listed_topic *at;
    size_t count, capacity;
    bool is_regex;
    const char *pattern; /* that matches them; NULL if one word names one topic */
    bool is_compiled;
    regex_t expression;
    struct map seen; /* name -> struct seen_topic */
};

/* Connects, too. A missing topic, or a pattern that matches none, is an error. */
NODISCARD bool topic_list_open(struct topic_list *list, struct topic_access *access, struct console *console);
/* Whether a topic that has appeared since is wanted. */
bool topic_list_matches(const struct topic_list *list, const char *topic);
/* Updates `seen`, and returns the topics that have got another id since the last call. librdkafka knows a topic only by its name, and goes
 * on at the old offsets. */
struct names topic_list_find_recreated(struct topic_list *list, const struct topic_access *access, struct console *console,
                                       rd_kafka_t *consumer);
/* For a sentence: the topic, or the pattern. */
static inline const char *topic_list_text(const struct topic_list *list) { return list->pattern ? list->pattern : list->at->name; }
void topic_list_close(struct topic_list *list);

#endif
