/* A soft delete hides a version from its subject, but its id is still served, so that old records can be read. Only such a version can be
 * deleted permanently. See registry_internal.h. */
#include "broker/registry/core/registry_internal.h"

/* A softly deleted schema is still served, and needs its references for that: it stands in the way of a permanent delete only. */
bool rest_check_unreferenced(struct rest_call *call, const struct subject_version *version, bool is_permanent, const char *scope)
{
    for (const struct version_link *link = catalog_referring_to(call->catalog, version); link; link = version_link_next(link)) {
        const struct subject_version *user = link->version;
        if ((user->is_deleted && !is_permanent) || user == version || (scope && is_subject_in_scope(user->subject->name, scope))) continue;
        return rest_refuse(call, REGISTRY_IS_REFERENCED, "The schema %d refers to version %d of '%s': delete that schema%s first.",
                           user->id, version->number, version->subject->name, is_permanent ? " permanently" : "");
    }
    return true;
}

void rest_remove_version(struct rest_call *call, const struct subject_version *version)
{
    if (call->change.builder.count == 0) change_keep_highest_id(&call->change, version->subject->name);
    if (record_batch_builder_size(&call->change.builder) < CHANGE_BYTES_MAX)
        change_remove_version(&call->change, version);
    else
        call->answer->has_more = true;
}

/* With the permanent delete of the last version. After a soft delete they still guard the subject. */
static void remove_subject_settings(struct rest_call *call)
{
    change_put_setting(&call->change, SETTING_MODE, call->subject, NULL);
    change_put_setting(&call->change, SETTING_CONFIG, call->subject, NULL);
}

static size_t count_live_versions(const struct subject *subject)
{
    size_t count = 0;
    for (size_t i = 0; i < subject->count; i++) count += !subject->versions[i]->is_deleted;
    return count;
}

static bool check_version_deletion(struct rest_call *call, const struct subject_version *version, bool is_permanent)
{
    if (version->is_deleted && !is_permanent)
        return rest_refuse(call, REGISTRY_VERSION_IS_DELETED,
                           "Version %d of '%s' is soft deleted already: permanent=true removes it permanently.", version->number,
                           call->subject);
    if (!rest_check_writable(call) || !rest_check_unreferenced(call, version, is_permanent, NULL)) return false;
    return version->is_deleted || !is_permanent ||
           rest_refuse(call, REGISTRY_VERSION_IS_NOT_DELETED, "Version %d of '%s' must be deleted without permanent=true first.",
                       version->number, call->subject);
}

void serve_version_deletion(struct rest_call *call)
{
    bool is_permanent = rest_flag(call, "permanent");
    const struct subject_version *version = rest_find_version(call, true);
    if (!version || !check_version_deletion(call, version, is_permanent)) return;
    if (is_permanent) {
        rest_remove_version(call, version);
        if (version->subject->count == 1) remove_subject_settings(call);
    } else {
        change_put_version(&call->change, call->subject, version->number, version->id, version->body, true);
    }
    rest_answer(call, doc_integer(version->number));
}

static bool check_subject_deletion(struct rest_call *call, const struct subject *subject, bool is_permanent)
{
    bool is_deleted = count_live_versions(subject) == 0;
    if (is_deleted && !is_permanent)
        return rest_refuse(call, REGISTRY_SUBJECT_IS_DELETED,
                           "Subject '%s' is soft deleted already: permanent=true removes it permanently.", subject->name);
    if (!rest_check_writable(call)) return false;
    if (!is_deleted && is_permanent)
        return rest_refuse(call, REGISTRY_SUBJECT_IS_NOT_DELETED, "Subject '%s' must be deleted without permanent=true first.",
                           subject->name);
    for (size_t i = 0; i < subject->count; i++)
        if (subject->versions[i]->is_deleted == is_permanent &&
            !rest_check_unreferenced(call, subject->versions[i], is_permanent, subject->name))
            return false;
    return true;
}

void serve_subject_deletion(struct rest_call *call)
{
    bool is_permanent = rest_flag(call, "permanent");
    const struct subject *subject = rest_find_subject(call, true);
    if (!subject || !check_subject_deletion(call, subject, is_permanent)) return;
    json_t *numbers = doc_array();
    for (size_t i = 0; i < subject->count; i++) {
        if (subject->versions[i]->is_deleted != is_permanent) continue;
        doc_append(numbers, doc_integer(subject->versions[i]->number));
        if (is_permanent) rest_remove_version(call, subject->versions[i]);
    }
    if (!is_permanent) change_delete_subject(&call->change, subject);
    if (is_permanent && !call->answer->has_more) remove_subject_settings(call);
    rest_answer(call, numbers);
}
