#include "controller/metadata/links.h"

#include "common/array.h"
#include "common/base64.h"
#include "common/checked.h"
#include "common/str.h"
#include "common/wildcard.h"
#include "controller/metadata/image_losses.h"
#include "proto/pb_build.h"
#include "proto/table_status.h"

static void *read_link_note(const char *text, const ProtobufCMessageDescriptor *descriptor, struct arena *arena)
{
    return text ? pb_unpack_in(arena, descriptor, base64_decode(arena, BASE64_PADDED, slice_str(text))) : NULL;
}

const char *link_note_text(const ProtobufCMessage *message, struct arena *arena)
{
    return arena_text(arena, base64_encode(arena, BASE64_PADDED, pb_pack_in(arena, message)));
}

bool link_is_valid_name(const char *name)
{
    size_t size = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");
    return size > 0 && size <= LINK_NAME_MAX && !name[size];
}

Skiff__Link *link_next(const struct image *image, uint32_t *at, struct arena *arena)
{
    const struct image_configs *notes = image_broker_configs(image, NO_BROKER);
    while (*at < notes->count) {
        const struct image_config *note = &notes->items[(*at)++];
        if (str_begins_with(slice_str(note->name), NOTE_LINK)) return read_link_note(note->value, &skiff__link__descriptor, arena);
    }
    return NULL;
}

Skiff__Link *link_find(const struct image *image, const char *name, struct arena *arena)
{
    return read_link_note(note_of_broker(image, NO_BROKER, ARENA_TEXT(arena, NOTE_LINK "%s", name)), &skiff__link__descriptor, arena);
}

Skiff__LinkedTopic *linked_topic_read(const struct image_topic *topic, struct arena *arena)
{
    return read_link_note(image_configs_get(&topic->configs, NOTE_LINKED), &skiff__linked_topic__descriptor, arena);
}

struct link_gaps link_gaps_of(const Skiff__LinkedPartition *stored)
{
    struct link_gaps gaps = {0};
    if (!stored || stored->gap_end <= stored->gap_start) return gaps;
    for (size_t i = 0; i + 1 < stored->n_earlier_gaps && gaps.count < LINK_GAPS_MAX - 1; i += 2)
        gaps.at[gaps.count++] = (struct link_gap){stored->earlier_gaps[i], stored->earlier_gaps[i + 1]};
    gaps.at[gaps.count++] = (struct link_gap){stored->gap_start, stored->gap_end};
    return gaps;
}

/* 0: the topic has had no unclean election. */
static uint64_t last_loss_ms(const struct image_topic *topic)
{
    int64_t last_ms = 0;
    for (int32_t i = 0; topic->losses && i < topic->partition_count; i++) {
        const struct log_losses *losses = image_losses_get(topic, i);
        if (losses) last_ms = max_i64(last_ms, losses->items[losses->count - 1].wall_ms);
    }
    return (uint64_t)last_ms;
}

/* An unclean election cuts a copy without the link's knowledge. Its time serves as the generation of that cut, so the next note that
 * the controller accepts has taken it into account. */
static Skiff__LinkAhead *with_shortened_copies(const struct image *image, const char *link, Skiff__LinkAhead *stored, struct arena *arena)
{
    Skiff__LinkAhead *ahead = PB_NEW(arena, link_ahead);
    const struct image_topic *topic = NULL;
    for (uint32_t at = 0; (topic = image_next_topic(image, &at));) {
        uint64_t generation = last_loss_ms(topic);
        const Skiff__LinkedTopic *linked = generation > stored->generation ? linked_topic_read(topic, arena) : NULL;
        if (!linked || linked->has_ended || strcmp(linked->link, link) != 0) continue;
        PB_ADD(arena, ahead, topics, arena_text(arena, slice_str(topic->name)));
        if (generation > ahead->generation) ahead->generation = generation;
    }
    if (ahead->n_topics == 0) return stored;
    link_ahead_add(ahead, stored->topics, stored->n_topics, arena);
    return ahead;
}

Skiff__LinkAhead *link_ahead_read(const struct image *image, const char *link, struct arena *arena)
{
    const char *text = note_of_broker(image, NO_BROKER, ARENA_TEXT(arena, NOTE_LINK_AHEAD "%s", link));
    Skiff__LinkAhead *ahead = read_link_note(text, &skiff__link_ahead__descriptor, arena);
    return with_shortened_copies(image, link, ahead ? ahead : PB_NEW(arena, link_ahead), arena);
}

void link_ahead_add(Skiff__LinkAhead *ahead, char *const *names, size_t count, struct arena *arena)
{
    LOCAL_MAP(known, 0);
    for (size_t i = 0, before = ahead->n_topics; i < before + count; i++) {
        char *name = i < before ? ahead->topics[i] : names[i - before];
        if (map_get(&known, slice_str(name))) continue;
        map_put(&known, slice_str(name), name);
        if (i >= before) PB_ADD(arena, ahead, topics, name);
    }
}

Skiff__LinkMoment *link_moment_read(const struct image *image, const char *note, const char *link, struct arena *arena)
{
    return read_link_note(note_of_broker(image, NO_BROKER, ARENA_TEXT(arena, "%s%s", note, link)), &skiff__link_moment__descriptor, arena);
}

Skiff__LinkMoment *link_newest_moment(const struct image *image, const char *link, struct arena *arena)
{
    Skiff__LinkMoment *later = link_moment_read(image, NOTE_LINK_LATER, link, arena);
    return later ? later : link_moment_read(image, NOTE_LINK_EXACT, link, arena);
}

Skiff__LinkAcls *link_acls_read(const struct image *image, const char *link, struct arena *arena)
{
    const char *text = note_of_broker(image, NO_BROKER, ARENA_TEXT(arena, NOTE_LINK_ACLS "%s", link));
    Skiff__LinkAcls *acls = read_link_note(text, &skiff__link_acls__descriptor, arena);
    return acls ? acls : PB_NEW(arena, link_acls);
}

uint64_t link_acl_hash(const struct acl *acl)
{
    const int8_t numbers[] = {acl->resource, acl->pattern, acl->operation, acl->permission};
    return map_hash(map_hash(map_hash(map_hash(0, slice_make(numbers, sizeof numbers)), acl->name), acl->principal), acl->host);
}

void link_acls_put_hashes(struct map *set, uint64_t *hashes, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!map_get(set, MAP_KEY(&hashes[i]))) map_put(set, MAP_KEY(&hashes[i]), &hashes[i]);
}

Skiff__LinkAcl *link_acl_message(const struct acl *acl, struct arena *arena)
{
    Skiff__LinkAcl *message = PB_NEW(arena, link_acl);
    message->resource = (uint32_t)acl->resource;
    message->pattern = (uint32_t)acl->pattern;
    message->operation = (uint32_t)acl->operation;
    message->permission = (uint32_t)acl->permission;
    message->name = pb_lend_bytes(acl->name);
    message->principal = pb_lend_bytes(acl->principal);
    message->host = pb_lend_bytes(acl->host);
    return message;
}

struct acl link_acl_of(const Skiff__LinkAcl *message)
{
    return (struct acl){(int8_t)message->resource, (int8_t)message->pattern,     (int8_t)message->operation, (int8_t)message->permission,
                        pb_slice(message->name),   pb_slice(message->principal), pb_slice(message->host)};
}

enum link_state linked_state(const Skiff__LinkedTopic *linked, int32_t partition)
{
    if (!linked) return LINK_OWN;
    enum link_state state = linked->has_ended ? LINK_OWN : LINK_COPYING;
    if ((size_t)partition < linked->n_partitions) state = (enum link_state)linked->partitions[partition]->state;
    return state == LINK_COPYING && linked->is_paused ? LINK_PAUSED : state;
}

bool linked_is_all_own(const Skiff__LinkedTopic *linked)
{
    for (size_t i = 0; linked && i < linked->n_partitions; i++)
        if (linked->partitions[i]->state != LINK_OWN) return false;
    return !linked || linked->has_ended;
}

const struct uuid LINK_FORMER_SOURCE_ID = {{[15] = 1}};

bool linked_has_source(const Skiff__LinkedTopic *linked, struct uuid source_id)
{
    struct uuid copied = UUID_ZERO;
    if (!pb_uuid(linked->source_id, &copied) || uuid_is_zero(copied)) return true;
    return uuid_equal(copied, source_id) || (uuid_is_zero(source_id) && !uuid_equal(copied, LINK_FORMER_SOURCE_ID));
}

const char *link_state_name(enum link_state state)
{
    static const char *const names[] = {"copying", "stuck", "resyncing", "ending", "own", "paused"};
    return (size_t)state < ARRAY_COUNT(names) ? names[state] : "unknown";
}

bool link_patterns_match(char *const *patterns, size_t count, struct slice name)
{
    for (size_t i = 0; i < count; i++)
        if (wildcard_matches(patterns[i], name)) return true;
    return false;
}

bool link_is_internal_topic(struct slice name)
{
    static const char internal[] = "__consumer_offsets,__transaction_state,__share_group_state,__remote_log_metadata,__cluster_metadata";
    /* A copy is read-only, and the share groups here must write their own dead letters. */
    return str_list_has(slice_str(internal), name) || slice_equal_str(name, DEAD_LETTER_TOPIC);
}

bool link_selects_topic(const Skiff__Link *link, struct slice name)
{
    return !link_is_internal_topic(name) && link_patterns_match(link->topics, link->n_topics, name) &&
           !link_patterns_match(link->excluded_topics, link->n_excluded_topics, name);
}

const char *link_ended_pattern(const Skiff__Link *link, struct slice name)
{
    for (size_t i = 0; i < link->n_ended_topics; i++)
        if (wildcard_matches(link->ended_topics[i], name)) return link->ended_topics[i];
    return NULL;
}

bool link_wants_topic(const Skiff__Link *link, struct slice name)
{
    return link_selects_topic(link, name) && !link_ended_pattern(link, name);
}

/* A replica that is out of sync may have a batch that the leader lacks, with the same epoch as the source's first one. */
bool link_may_adopt(const Skiff__Link *link, const struct image_topic *topic)
{
    if (strcmp(topic->name, SCHEMAS_TOPIC) != 0 || topic->partition_count != 1 || !link_wants_topic(link, slice_str(topic->name)))
        return false;
    if (image_configs_get(&topic->configs, NOTE_LINKED) || image_configs_get(&topic->configs, NOTE_READ_ONLY)) return false;
    const struct image_partition *partition = &topic->partitions[0];
    return partition->leader != NO_LEADER && image_isr(partition).count == image_replicas(partition).count;
}

bool link_wants_group(const Skiff__Link *link, struct slice name)
{
    if (str_begins_with(name, TABLE_GROUP_PREFIX)) return false; /* each cluster has its own tables */
    return link_patterns_match(link->groups, link->n_groups, name) &&
           !link_patterns_match(link->excluded_groups, link->n_excluded_groups, name);
}

bool link_wants_any_group(const Skiff__Link *link)
{
    for (size_t i = 0; i < link->n_excluded_groups; i++)
        if (strcmp(link->excluded_groups[i], "*") == 0) return false;
    return link->n_groups > 0;
}

const char *link_setting_find(Skiff__LinkSetting *const *settings, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(settings[i]->name, name) == 0) return settings[i]->value;
    return NULL;
}

bool link_settings_equal(Skiff__LinkSetting *const *a, size_t a_count, Skiff__LinkSetting *const *b, size_t b_count)
{
    for (size_t i = 0; i < a_count; i++)
        if (!slice_equal_str(slice_str(a[i]->value), link_setting_find(b, b_count, a[i]->name))) return false;
    return a_count == b_count;
}
