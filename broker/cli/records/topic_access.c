#include "broker/cli/records/topic_access.h"

#include "broker/cli/admin/names.h"
#include "gen/kmsg.h"
#include "proto/errors.h"

static void report_missing_topic(const struct topic_access *access, struct console *console)
{
    struct names topics = {.arena = &console->arena};
    struct metadata_response *all;
    (void)admin_metadata(access->client, CLIENT_ANY_NODE, NULL, ADMIN_ALL, &all);
    for (int32_t i = 0; all && i < all->topics_count; i++) names_add(&topics, arena_text(&console->arena, all->topics[i].name));
    const char *nearest = names_nearest(&topics, access->topic);
    if (nearest)
        cli_note(console->command, "there is no topic %s (did you mean %s?)", access->topic, nearest);
    else
        cli_note(console->command, "there is no topic %s; skiff topic create makes one", access->topic);
}

bool topic_access_choose(struct topic_access *access, struct console *console, const char *name)
{
    struct metadata_response_topics *topic;
    access->topic = name;
    if (strlen(name) > TOPIC_NAME_MAX) return !cli_failed(console->command, "a topic's name has at most %d bytes", TOPIC_NAME_MAX);
    enum kafka_error error = admin_describe_topic(access->client, CLIENT_ANY_NODE, slice_str(access->topic), &topic);
    if (!topic) return !cli_failed(console->command, "%s", client_reason(access->client));
    access->topic_id = topic->topic_id;
    access->partition_count = topic->partitions_count;
    if (error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION)
        report_missing_topic(access, console);
    else if (!access->partition_count)
        cli_note(console->command, "topic %s: %s", access->topic, kafka_error_message(error));
    else if (access->partition >= access->partition_count)
        cli_note(console->command, "topic %s has the partitions 0 to %d, but no partition %lld", access->topic, access->partition_count - 1,
                 (long long)access->partition);
    return access->partition_count > 0 && access->partition < access->partition_count;
}

bool topic_access_connect(struct topic_access *access, struct console *console)
{
    struct bootstrap bootstrap = console->bootstrap;
    if (!bootstrap.servers) bootstrap.servers = pairs_find(&console->settings, "bootstrap.servers");
    bootstrap.start_wait_ms = BOOTSTRAP_NO_WAIT;
    access->client = bootstrap_connect(console->command, &bootstrap);
    if (!access->client) return false;
    access->registry =
        registry_client_create(&(struct registry_options){access->client, access->registry_urls, pairs_find, .user = &console->settings});
    access->codec = record_codec_create(access->registry);
    return true;
}

bool topic_access_open(struct topic_access *access, struct console *console)
{
    return topic_access_connect(access, console) && topic_access_choose(access, console, console->command->words[0]);
}

void topic_access_close(struct topic_access *access)
{
    record_codec_destroy(access->codec);
    registry_client_destroy(access->registry);
    if (access->client) client_destroy(access->client);
}
