/* What `skiff produce` and `skiff consume` need beside librdkafka: the partitions of their topic, and the schema registry. */
#ifndef SKIFF_BROKER_CLI_RECORDS_TOPIC_ACCESS_H
#define SKIFF_BROKER_CLI_RECORDS_TOPIC_ACCESS_H

#include "broker/cli/records/console.h"
#include "broker/cli/schemas/record_codec.h"

#define ALL_PARTITIONS (-1)

/* clang-format off */
#define TOPIC_ACCESS_OPTIONS(console, access) \
    CLI_OPTION_REGISTRY(&(access)->registry_urls), \
    {"--set", "KEY=VALUE", "a client setting; may be repeated", .texts = &(console)->client_properties, .letter = 'X'}, \
    CONNECTION_OPTIONS(&(console)->bootstrap), \
    CLI_OPTION_JSON(&(console)->is_json)
/* clang-format on */

struct topic_access {
    const char *registry_urls; /* from the options, as is the next */
    int64_t partition;         /* or ALL_PARTITIONS */
    const char *topic;
    struct uuid topic_id;
    int32_t partition_count;
    struct client *client;
    struct registry_client *registry;
    struct record_codec *codec;
};

/* Connects. The command's first word names the topic. A missing topic or partition is an error, so that a typo creates nothing. */
NODISCARD bool topic_access_open(struct topic_access *access, struct console *console);
/* Its two steps, for a command with several topics. */
NODISCARD bool topic_access_connect(struct topic_access *access, struct console *console);
NODISCARD bool topic_access_choose(struct topic_access *access, struct console *console, const char *topic);
/* Also after a failure. */
void topic_access_close(struct topic_access *access);

#endif
