/* See tier_key.h. */
#include "broker/storage/tier/tier_key.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/str.h"

#include <stdio.h>

#define OBJECT_NAME_MAX 64

static const char *const tier_suffixes[TIER_KINDS] = {"manifest", "log", "index", "snapshot"};

static void append_to_key(char key[static STORE_KEY_MAX], const char *text)
{
    size_t used = strlen(key), size = strlen(text) + 1;
    ASSERT(used + size <= STORE_KEY_MAX);
    memcpy(key + used, text, size);
}

struct tier_folder tier_cluster_folder(const char *cluster_id)
{
    static const char characters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./";
    struct tier_folder folder;
    (void)snprintf(folder.name, sizeof folder.name, "%.*s", (int)sizeof folder.name - 1, cluster_id);
    bool is_key = !folder.name[strspn(folder.name, characters)];
    for (struct slice rest = slice_str(folder.name), part; str_split(&rest, '/', &part);)
        is_key &= part.n > 0 && !slice_equal_str(part, ".") && !slice_equal_str(part, "..");
    if (!is_key && *cluster_id) uuid_text(uuid_of_name(slice_str(cluster_id)), folder.name);
    return folder;
}

void tier_owner_key(const char *cluster_id, char key[static STORE_KEY_MAX])
{
    (void)snprintf(key, STORE_KEY_MAX, "%s/owner", tier_cluster_folder(cluster_id).name);
}

void tier_probe_key(const char *cluster_id, char key[static STORE_KEY_MAX])
{
    (void)snprintf(key, STORE_KEY_MAX, "%s/probe", tier_cluster_folder(cluster_id).name);
}

void tier_topics_prefix(const char *cluster_id, char key[static STORE_KEY_MAX])
{
    (void)snprintf(key, STORE_KEY_MAX, "%s/topics/", tier_cluster_folder(cluster_id).name);
}

void tier_topic_prefix(const char *cluster_id, struct uuid topic_id, char key[static STORE_KEY_MAX])
{
    char id[UUID_TEXT_SIZE];
    uuid_text(topic_id, id);
    (void)snprintf(key, STORE_KEY_MAX, "%s/topics/%s/", tier_cluster_folder(cluster_id).name, id);
}

void tier_partition_prefix(struct tier_place place, char key[static STORE_KEY_MAX])
{
    char partition[16];
    (void)snprintf(partition, sizeof partition, "%d/", place.partition);
    tier_topic_prefix(place.cluster_id, place.topic_id, key);
    append_to_key(key, partition);
}

static void write_object_name(struct tier_object object, char text[static OBJECT_NAME_MAX])
{
    (void)snprintf(text, OBJECT_NAME_MAX, "%020lld-%d-%016llx.%s", (long long)object.name.number, object.name.epoch,
                   (unsigned long long)object.name.token, tier_suffixes[object.kind]);
}

void tier_object_key(struct tier_place place, struct tier_object object, char key[static STORE_KEY_MAX])
{
    char name[OBJECT_NAME_MAX];
    write_object_name(object, name);
    tier_partition_prefix(place, key);
    append_to_key(key, name);
}

static uint64_t token_of_digits(struct slice digits)
{
    uint64_t token = 0;
    for (size_t i = 0; i < digits.n; i++) token = token << 4 | (uint64_t)((digits.p[i] >= 'a' ? digits.p[i] - 'a' + 10 : digits.p[i]) & 15);
    return token;
}

/* Reads loosely, and then compares with the name that these numbers give. */
bool tier_parse_key(struct slice key, struct tier_object *object)
{
    struct slice name = key, part, number, epoch, token;
    while (str_split(&key, '/', &part)) name = part;
    struct slice rest = name;
    int64_t wide_epoch = 0;
    if (!str_split(&rest, '-', &number) || !str_split(&rest, '-', &epoch) || !str_split(&rest, '.', &token)) return false;
    if (!str_parse_i64(number, &object->name.number) || !str_parse_i64(epoch, &wide_epoch)) return false;
    if (!checked_narrow_i32(wide_epoch, &object->name.epoch)) return false;
    object->name.token = token_of_digits(token);
    for (object->kind = 0; object->kind < TIER_KINDS; object->kind++) {
        char text[OBJECT_NAME_MAX];
        write_object_name(*object, text);
        if (slice_equal_str(name, text)) return object->name.token != 0;
    }
    return false;
}
