#include "controller/control/link_acl_control.h"

#include "common/array.h"
#include "common/str.h"
#include "controller/control/acl_control.h"
#include "controller/control/note_control.h"
#include "proto/pb_build.h"

#define ACL_CHANGES_MAX (METADATA_RECORDS_PER_OPERATION_MAX / 2)

struct acl_sync {
    struct control *control;
    struct map made, found, made_by_others, wanted, kept; /* sets of hashes */
    const char **promoted;                                /* the link's topics that it no longer copies */
    size_t promoted_count;
    struct acl_set created;
    Skiff__LinkAcls *note;
    size_t change_count;
    struct refusal refusal;
};

static bool has_hash(const struct map *set, uint64_t hash) { return map_get(set, MAP_KEY(&hash)) != NULL; }

static void read_acl_notes(struct acl_sync *sync, const char *name)
{
    const struct control *control = sync->control;
    const Skiff__Link *link = NULL;
    for (uint32_t at = 0; (link = link_next(control->image, &at, control->arena));) {
        const Skiff__LinkAcls *note = link_acls_read(control->image, link->name, control->arena);
        bool is_own = strcmp(link->name, name) == 0;
        link_acls_put_hashes(is_own ? &sync->made : &sync->made_by_others, note->made, note->n_made);
        if (is_own) link_acls_put_hashes(&sync->found, note->found, note->n_found);
        if (is_own) link_acls_put_hashes(&sync->kept, note->kept, note->n_kept);
    }
}

static void find_promoted_topics(struct acl_sync *sync, const Skiff__Link *link)
{
    const struct control *control = sync->control;
    const struct image_topic *topic = NULL;
    for (uint32_t at = 0; (topic = image_next_topic(control->image, &at));) {
        const Skiff__LinkedTopic *linked = linked_topic_read(topic, control->arena);
        if (!linked || !linked->has_ended || strcmp(linked->link, link->name) != 0) continue;
        sync->promoted = (const char **)pb_grow(control->arena, (void *)sync->promoted, sync->promoted_count, sizeof(char *));
        sync->promoted[sync->promoted_count++] = topic->name;
    }
}

static bool may_change_more(const struct acl_sync *sync) { return sync->change_count < ACL_CHANGES_MAX && !is_refused(sync->refusal); }

static bool create_linked_acl(struct acl_sync *sync, const struct acl *acl)
{
    sync->change_count++;
    if (!is_refused(sync->refusal)) sync->refusal = acl_create_one(sync->control, acl, &sync->created);
    return !is_refused(sync->refusal);
}

static void note_kept_acl(struct acl_sync *sync, uint64_t hash) { PB_ADD(sync->control->arena, sync->note, kept, hash); }

/* A promoted topic no longer follows the source, so it keeps what this ACL gives it. False: the ACL must stay for now. */
static bool withdraw_acl(struct acl_sync *sync, const struct acl *acl)
{
    bool is_wildcard = acl->pattern == ACL_LITERAL && slice_equal_str(acl->name, "*");
    for (size_t i = 0; acl->resource == ACL_TOPIC && i < sync->promoted_count; i++) {
        struct acl kept = *acl;
        kept.name = slice_str(sync->promoted[i]);
        kept.pattern = ACL_LITERAL;
        if (acl->pattern == ACL_LITERAL && slice_equal(acl->name, kept.name)) {
            note_kept_acl(sync, link_acl_hash(acl));
            return true;
        }
        bool is_covered = is_wildcard || (acl->pattern == ACL_PREFIXED && str_begins_with(kept.name, (const char *)acl->name.p));
        if (!is_covered || acl_set_has(&sync->control->image->acls, &kept)) continue;
        if (!create_linked_acl(sync, &kept)) return false;
        note_kept_acl(sync, link_acl_hash(&kept));
    }
    sync->change_count++;
    records_add_acl(sync->control->records, acl, true);
    return true;
}

static void withdraw_acls(struct acl_sync *sync, enum acl_permission permission)
{
    MAP_FOR_EACH (&sync->control->image->acls.entries, const struct acl_entry, entry) {
        if (entry->acl.permission != (int8_t)permission) continue;
        uint64_t hash = link_acl_hash(&entry->acl);
        if (has_hash(&sync->kept, hash)) note_kept_acl(sync, hash);
        if (!has_hash(&sync->made, hash) || has_hash(&sync->wanted, hash) || has_hash(&sync->made_by_others, hash)) continue;
        if (!may_change_more(sync) || !withdraw_acl(sync, &entry->acl)) sync->note->made[sync->note->n_made++] = hash;
    }
}

/* An ACL that the note has is not made again, so an operator can remove it. */
static void add_wanted_acl(struct acl_sync *sync, const struct acl *acl, uint64_t hash)
{
    Skiff__LinkAcls *note = sync->note;
    bool is_made = has_hash(&sync->made, hash), is_here = acl_set_has(&sync->control->image->acls, acl);
    if (has_hash(&sync->found, hash) || (is_here && !is_made && !has_hash(&sync->made_by_others, hash)))
        note->found[note->n_found++] = hash;
    else if (is_made || is_here || (may_change_more(sync) && create_linked_acl(sync, acl)))
        note->made[note->n_made++] = hash;
}

static void add_wanted_acls(struct acl_sync *sync, const Skiff__LinkChange *change, const uint64_t *hashes, bool are_denials)
{
    for (size_t i = 0; i < change->n_acls; i++) {
        struct acl acl = link_acl_of(change->acls[i]);
        bool is_repeat = map_get(&sync->wanted, MAP_KEY(&hashes[i])) != &hashes[i];
        if (!is_repeat && (acl.permission == ACL_DENY) == are_denials) add_wanted_acl(sync, &acl, hashes[i]);
    }
}

/* A list that is made from the present copies lacks the removed ones, which must stay in the note. */
static void keep_removed_copies(struct acl_sync *sync)
{
    MAP_FOR_EACH (&sync->control->image->acls.entries, const struct acl_entry, entry) {
        uint64_t hash = link_acl_hash(&entry->acl);
        (void)map_remove(&sync->made, MAP_KEY(&hash));
        (void)map_remove(&sync->found, MAP_KEY(&hash));
    }
    MAP_FOR_EACH (&sync->made, const uint64_t, hash)
        if (!has_hash(&sync->wanted, *hash)) sync->note->made[sync->note->n_made++] = *hash;
    MAP_FOR_EACH (&sync->found, const uint64_t, hash)
        if (!has_hash(&sync->wanted, *hash)) sync->note->found[sync->note->n_found++] = *hash;
}

static const char *acls_note_name(struct control *control, const char *link)
{
    return ARENA_TEXT(control->arena, NOTE_LINK_ACLS "%s", link);
}

static void write_acls_note(struct control *control, const char *link, const Skiff__LinkAcls *note)
{
    note_put_broker(control, NO_BROKER, acls_note_name(control, link),
                    note->n_made + note->n_found + note->n_kept > 0 ? link_note_text(&note->base, control->arena) : NULL);
    records_cut(control->records);
}

/* In this order nobody gains a right in between, wherever the changes stop. */
static void apply_wanted_acls(struct acl_sync *sync, const Skiff__LinkChange *change)
{
    struct arena *arena = sync->control->arena;
    uint64_t *hashes = arena_calloc(arena, change->n_acls, sizeof *hashes);
    for (size_t i = 0; i < change->n_acls; i++) {
        struct acl acl = link_acl_of(change->acls[i]);
        hashes[i] = link_acl_hash(&acl);
    }
    link_acls_put_hashes(&sync->wanted, hashes, change->n_acls);
    sync->note->made = arena_calloc(arena, change->n_acls + map_count(&sync->made), sizeof *hashes);
    sync->note->found = arena_calloc(arena, change->n_acls + map_count(&sync->found), sizeof *hashes);
    withdraw_acls(sync, ACL_ALLOW);
    add_wanted_acls(sync, change, hashes, true);
    add_wanted_acls(sync, change, hashes, false);
    withdraw_acls(sync, ACL_DENY);
    if (change->action == LINK_NARROW_ACLS) keep_removed_copies(sync);
    MAP_FOR_EACH (&sync->created.entries, const struct acl_entry, entry) records_add_acl(sync->control->records, &entry->acl, false);
    write_acls_note(sync->control, change->name, sync->note);
}

struct refusal link_acls_sync(struct control *control, const Skiff__Link *link, const Skiff__LinkChange *change)
{
    const struct config *file = control->settings->file;
    bool is_held_back = link->is_paused && change->action == LINK_SYNC_ACLS;
    if (!link->copies_acls || is_held_back || link_has_ended(link)) return NOT_REFUSED;
    if (change->n_acls > 0 && (!file || file->values[CONFIG_AUTHORIZER_CLASS_NAME].text.n == 0))
        return REFUSE(control, SECURITY_DISABLED, "No Authorizer is configured.");
    struct acl_sync *sync = arena_alloc(control->arena, sizeof *sync);
    struct map *sets[] = {&sync->made, &sync->found, &sync->made_by_others, &sync->wanted, &sync->kept};
    *sync = (struct acl_sync){control, .note = PB_NEW(control->arena, link_acls)};
    for (size_t i = 0; i < ARRAY_COUNT(sets); i++) map_init(sets[i], image_seed(control->image));
    acl_set_init(&sync->created, image_seed(control->image));
    read_acl_notes(sync, link->name);
    find_promoted_topics(sync, link);
    apply_wanted_acls(sync, change);
    acl_set_deinit(&sync->created);
    for (size_t i = 0; i < ARRAY_COUNT(sets); i++) map_deinit(sets[i]);
    return sync->refusal;
}

void link_acls_take_back(struct control *control, const Skiff__LinkChange *change)
{
    Skiff__LinkAcls *stored = link_acls_read(control->image, change->name, control->arena), *note = PB_NEW(control->arena, link_acls);
    struct map kept, topics;
    if (stored->n_kept == 0 || change->n_topics == 0) return;
    map_init(&kept, image_seed(control->image));
    map_init(&topics, image_seed(control->image));
    link_acls_put_hashes(&kept, stored->kept, stored->n_kept);
    for (size_t i = 0; i < change->n_topics; i++) map_put(&topics, slice_str(change->topics[i]->name), change->topics[i]);
    for (size_t i = 0; i < stored->n_made; i++) PB_ADD(control->arena, note, made, stored->made[i]);
    MAP_FOR_EACH (&control->image->acls.entries, const struct acl_entry, entry) {
        uint64_t hash = link_acl_hash(&entry->acl);
        if (has_hash(&kept, hash) && map_get(&topics, entry->acl.name))
            PB_ADD(control->arena, note, made, hash);
        else if (has_hash(&kept, hash))
            PB_ADD(control->arena, note, kept, hash);
    }
    note->found = stored->found;
    note->n_found = stored->n_found;
    write_acls_note(control, change->name, note);
    map_deinit(&kept);
    map_deinit(&topics);
}

void link_acls_adopt(struct control *control, const Skiff__LinkChange *change)
{
    if (change->n_acls == 0) return;
    Skiff__LinkAcls *stored = link_acls_read(control->image, change->name, control->arena), *note = PB_NEW(control->arena, link_acls);
    uint64_t *hashes = arena_calloc(control->arena, change->n_acls, sizeof *hashes);
    size_t count = 0;
    struct map made;
    for (size_t i = 0; i < change->n_acls; i++) {
        struct acl acl = link_acl_of(change->acls[i]);
        if (!acl_check(&acl) && acl_set_has(&control->image->acls, &acl)) hashes[count++] = link_acl_hash(&acl);
    }
    map_init(&made, image_seed(control->image));
    link_acls_put_hashes(&made, stored->made, stored->n_made);
    link_acls_put_hashes(&made, hashes, count);
    MAP_FOR_EACH (&made, const uint64_t, hash) PB_ADD(control->arena, note, made, *hash);
    for (size_t i = 0; i < stored->n_found; i++)
        if (!has_hash(&made, stored->found[i])) PB_ADD(control->arena, note, found, stored->found[i]);
    for (size_t i = 0; i < stored->n_kept; i++)
        if (!has_hash(&made, stored->kept[i])) PB_ADD(control->arena, note, kept, stored->kept[i]);
    write_acls_note(control, change->name, note);
    map_deinit(&made);
}

void link_acls_forget(struct control *control, const char *link)
{
    note_put_broker(control, NO_BROKER, acls_note_name(control, link), NULL);
}
