/* Copies the source's ACLs, as a step of the topics' job. */
#include "broker/link/core/acl_hold.h"
#include "broker/link/core/acl_scope.h"
#include "broker/link/core/shell_word.h"
#include "broker/link/link_job_internal.h"
#include "common/checked.h"
#include "proto/private_api.h"

#define WITHDRAWN_NOTE_US INT64_C(3600000000)

static void on_acls_synced(struct link_job *job, void *, const void *message)
{
    const struct update_features_response *response = message;
    link_job_note_error(job, "ACLs are not copied", response->error_code, response->error_message);
}

/* The ACLs in the link's note. */
struct noted_acls {
    const struct acl_set *stored;
    const Skiff__LinkAcls *note;
    struct map hashes;
    struct acl *present; /* they borrow from the image */
    size_t present_count;
};

static enum acl_copy find_noted_copy(const void *user, const struct acl *acl)
{
    const struct noted_acls *noted = user;
    uint64_t hash = link_acl_hash(acl);
    if (!map_get(&noted->hashes, MAP_KEY(&hash))) return ACL_COPY_NONE;
    return acl_set_has(noted->stored, acl) ? ACL_COPY_PRESENT : ACL_COPY_REMOVED;
}

/* The caller frees the hashes. */
static void read_noted_acls(struct link_job *job, struct noted_acls *noted)
{
    const struct image *image = job->link->links->options.image;
    const Skiff__LinkAcls *note = link_acls_read(image, job->link->options->name, &job->arena);
    *noted = (struct noted_acls){.stored = &image->acls, .note = note};
    map_init(&noted->hashes, image_seed(image));
    link_acls_put_hashes(&noted->hashes, note->made, note->n_made);
    link_acls_put_hashes(&noted->hashes, note->found, note->n_found);
    noted->present = arena_calloc(&job->arena, map_count(&noted->hashes), sizeof *noted->present);
    MAP_FOR_EACH (&image->acls.entries, const struct acl_entry, entry)
        if (noted->present_count < map_count(&noted->hashes) && find_noted_copy(noted, &entry->acl) == ACL_COPY_PRESENT)
            noted->present[noted->present_count++] = entry->acl;
}

static bool choose_acls(struct link_job *job, struct acl_scope *scope, const struct noted_acls *noted, const struct acl *theirs,
                        size_t count)
{
    const struct image_topic *topic = NULL;
    *scope = (struct acl_scope){.arena = &job->arena, .link = job->link->options, .user = noted};
    if (noted->present_count < map_count(&noted->hashes)) scope->find_copy = find_noted_copy;
    for (uint32_t at = 0; (topic = image_next_topic(job->link->links->options.image, &at));) {
        const struct link_topic *linked = map_get(&job->link->topics, slice_str(topic->name));
        acl_scope_add_topic(scope, slice_str(topic->name), linked && !linked->linked->has_ended);
    }
    if (acl_scope_choose(scope, theirs, count)) return true;
    link_job_note(job,
                  arena_printf(&job->arena, "ACLs are not copied: narrowed to the link's topics, they are more than %d", LINK_ACLS_MAX));
    return false;
}

static uint64_t sum_of_hashes(const uint64_t *hashes, size_t count)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < count; i++) sum += hashes[i];
    return sum;
}

/* Sends the whole list, unless its hashes have the sum of those that it would replace. */
static void sync_acls(struct link_job *job, const struct acl_scope *scope, enum link_action action, uint64_t sum_before)
{
    const struct image *image = job->link->links->options.image;
    uint64_t *hashes = arena_calloc(&job->arena, scope->copied_count, sizeof *hashes);
    Skiff__LinkChange *change = PB_NEW(&job->arena, link_change);
    LOCAL_MAP(seen, image_seed(image));
    for (const struct acl *acl = scope->copied; acl < scope->copied + scope->copied_count; acl++) {
        const char *wrong = acl_check(acl);
        uint64_t *hash = &hashes[change->n_acls];
        *hash = link_acl_hash(acl);
        if (wrong) link_job_note_error(job, "an ACL is not copied", KAFKA_INVALID_REQUEST, slice_str(wrong));
        if (wrong || map_get(&seen, MAP_KEY(hash))) continue;
        map_put(&seen, MAP_KEY(hash), hash);
        PB_ADD(&job->arena, change, acls, link_acl_message(acl, &job->arena));
    }
    if (sum_of_hashes(hashes, change->n_acls) == sum_before) return;
    change->action = action;
    change->name = job->link->options->name;
    struct update_features_request request = {.timeout_ms = LINK_OWN_CALL_MS, .skiff_link = pb_pack_in(&job->arena, &change->base)};
    link_job_call_own(job, job->link->links->node_id, PRIVATE_API_CHANGE_LINK, 0, &request, on_acls_synced, NULL);
}

static struct acl *list_described_acls(struct arena *arena, const struct describe_acls_response *response, size_t *count)
{
    CODEC_EACH (resource, response, resources) *count += (size_t)max_i32(resource->acls_count, 0);
    struct acl *acls = arena_calloc(arena, *count, sizeof *acls), *next = acls;
    CODEC_EACH (resource, response, resources)
        CODEC_EACH (acl, resource, acls)
            *next++ = (struct acl){resource->resource_type, resource->pattern_type, acl->operation, acl->permission_type,
                                   resource->resource_name, acl->principal,         acl->host};
    return acls;
}

static bool is_new_acl(const void *user, const struct acl *acl)
{
    const struct noted_acls *noted = user;
    return !acl_set_has(noted->stored, acl) && find_noted_copy(noted, acl) == ACL_COPY_NONE;
}

static const char *describe_writers(struct arena *arena, const struct acl *acl)
{
    return ARENA_TEXT(arena, "%.*s %s on %s %s%.*s", SLICE_ARG(acl->principal), acl_operation_name((enum acl_operation)acl->operation),
                      acl_resource_name((enum acl_resource)acl->resource), acl->pattern == ACL_PREFIXED ? "prefix " : "",
                      SLICE_ARG(acl->name));
}

static const char *command_that_adds(struct arena *arena, const struct acl *acl)
{
    const char *kind = acl->permission == ACL_ALLOW ? "allow" : "deny";
    return ARENA_TEXT(arena, "skiff acls --add --%s-principal %s --%s-host %s --operation %s %s %s%s", kind,
                      link_shell_word(arena, acl->principal), kind, link_shell_word(arena, acl->host),
                      acl_operation_name((enum acl_operation)acl->operation), acl->resource == ACL_TOPIC ? "--topic" : "--transactional-id",
                      link_shell_word(arena, acl->name), acl->pattern == ACL_PREFIXED ? " --resource-pattern-type prefixed" : "");
}

static void note_held_acl(struct link_job *job, const struct acl *acl)
{
    struct arena *arena = &job->arena;
    if (acl->permission == ACL_ALLOW)
        link_job_note(job, arena_printf(arena, "the source's new ACL that allows %s waits for a Deny that is not copied",
                                        describe_writers(arena, acl)));
    else
        link_job_note(job,
                      arena_printf(arena, "the source now denies %s. Those producers may write here after a promotion, unless you run `%s`",
                                   describe_writers(arena, acl), command_that_adds(arena, acl)));
}

static void remember_withdrawn_acl(struct withdrawn_acls *withdrawn, struct acl acl, int64_t now_us)
{
    for (size_t i = 0; i < withdrawn->count; i++)
        if (link_acl_hash(&withdrawn->items[i]) == link_acl_hash(&acl)) return;
    if (withdrawn->count == JOB_NOTES_MAX) return;
    acl.name = arena_copy(&withdrawn->arena, acl.name);
    acl.principal = arena_copy(&withdrawn->arena, acl.principal);
    acl.host = arena_copy(&withdrawn->arena, acl.host);
    withdrawn->items[withdrawn->count++] = acl;
    withdrawn->until_us = now_us + WITHDRAWN_NOTE_US;
}

static void note_withdrawn_acls(struct link_job *job, struct withdrawn_acls *withdrawn)
{
    struct arena *arena = &job->arena;
    if (withdrawn->count > 0 && link_now_us(job->link) > withdrawn->until_us) {
        arena_deinit(&withdrawn->arena);
        arena_init(&withdrawn->arena, SIZE_MAX);
        withdrawn->count = 0;
    }
    for (const struct acl *acl = withdrawn->items; acl < withdrawn->items + withdrawn->count; acl++)
        if (!acl_set_has(&job->link->links->options.image->acls, acl))
            link_job_note(
                job,
                arena_printf(arena, "the source no longer allows %s, so neither does this cluster. If that was only for a move, run `%s`",
                             describe_writers(arena, acl), command_that_adds(arena, acl)));
}

static void guard_writers(struct link_job *job, struct acl_scope *scope, const struct noted_acls *noted, struct withdrawn_acls *withdrawn)
{
    struct acl_hold hold = {
        .scope = scope, .present = noted->present, .present_count = noted->present_count, .is_new = is_new_acl, .user = noted};
    acl_hold_denials(&hold);
    for (size_t i = 0; i < min_size(hold.held.count, JOB_NOTES_MAX); i++) note_held_acl(job, hold.held.items[i].acl);
    struct acl_regions gone = acl_find_withdrawn_writers(&hold);
    for (size_t i = 0; i < min_size(gone.count, JOB_NOTES_MAX); i++)
        remember_withdrawn_acl(withdrawn, *gone.items[i].acl, link_now_us(job->link));
}

/* After an error the list is empty, which must not withdraw anything. */
static void on_source_acls(struct link_job *job, void *context, const void *message)
{
    const struct describe_acls_response *response = message;
    struct acl_scope scope;
    struct noted_acls noted;
    size_t count = 0;
    link_job_note_error(job, "the source's ACLs cannot be read", response->error_code, response->error_message);
    if (response->error_code) return;
    const struct acl *theirs = list_described_acls(&job->arena, response, &count);
    read_noted_acls(job, &noted);
    bool is_chosen = choose_acls(job, &scope, &noted, theirs, count);
    if (is_chosen) guard_writers(job, &scope, &noted, context);
    map_deinit(&noted.hashes);
    if (!is_chosen) return;
    sync_acls(job, &scope, LINK_SYNC_ACLS,
              sum_of_hashes(noted.note->made, noted.note->n_made) + sum_of_hashes(noted.note->found, noted.note->n_found));
}

void link_job_copy_acls(struct link_job *job, struct withdrawn_acls *withdrawn)
{
    struct describe_acls_request all = {
        .resource_type_filter = ACL_ANY, .pattern_type_filter = ACL_ANY, .operation = ACL_ANY, .permission_type = ACL_ANY};
    note_withdrawn_acls(job, withdrawn);
    if (job->link->options->copies_acls && !link_has_ended(job->link->options))
        link_job_call_source(job, link_job_any_broker(job), API_DESCRIBE_ACLS, LINK_ACLS_VERSION, &all, on_source_acls, withdrawn);
}

void link_job_narrow_acls(struct link_job *job)
{
    struct acl_scope scope;
    struct noted_acls noted;
    uint64_t sum = 0;
    if (!job->link->options->copies_acls || link_has_ended(job->link->options)) return;
    read_noted_acls(job, &noted);
    for (size_t i = 0; i < noted.present_count; i++) sum += link_acl_hash(&noted.present[i]);
    if (noted.present_count > 0 && choose_acls(job, &scope, &noted, noted.present, noted.present_count))
        sync_acls(job, &scope, LINK_NARROW_ACLS, sum);
    map_deinit(&noted.hashes);
}
