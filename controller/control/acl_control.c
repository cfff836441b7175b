#include "controller/control/acl_control.h"

#include "controller/metadata/image_limits.h"

#define LOOKS_MAX       1000000 /* at ACLs and patterns, for the filters of one request: some hundredths of a second */

struct acl acl_of_creation(const struct create_acls_request_creations *c)
{
    return (struct acl){c->resource_type, c->resource_pattern_type, c->operation, c->permission_type, c->resource_name, c->principal,
                        c->host};
}

struct acl acl_of_deletion(const struct delete_acls_response_matching_acls *d)
{
    return (struct acl){d->resource_type, d->pattern_type, d->operation, d->permission_type, d->resource_name, d->principal, d->host};
}

/* ---- CreateAcls ---- */

struct refusal acl_create_one(struct control *control, const struct acl *acl, struct acl_set *created)
{
    const struct acl_set *stored = &control->image->acls;
    const char *wrong = acl_check(acl);
    if (wrong) return REFUSE(control, INVALID_REQUEST, "%s", wrong);
    if (acl_set_has(stored, acl) || acl_set_has(created, acl)) return NOT_REFUSED;
    size_t most = config_budget(control->settings->file, BUDGET_ACLS);
    if (map_count(&stored->entries) + map_count(&created->entries) >= most || stored->bytes + created->bytes >= ACL_BYTES_MAX) {
        struct refusal refusal = REFUSE(control, POLICY_VIOLATION, "A cluster has at most %zu ACLs, of %d MB together: use prefixes.", most,
                                        ACL_BYTES_MAX >> 20);
        budget_reached(control->budgets, BUDGET_ACLS, "%.*s", SLICE_ARG(refusal.message));
        return refusal;
    }
    acl_set_add(created, acl);
    return NOT_REFUSED;
}

/* All ACLs of a request take effect together: an ALLOW must not count before the DENY that comes with it. */
void acl_create(struct control *control, const struct create_acls_request *request, struct create_acls_response *response)
{
    struct refusal of_all = NOT_REFUSED;
    struct acl_set *created = arena_alloc(control->arena, sizeof *created);
    if (request->creations_count > METADATA_RECORDS_PER_OPERATION_MAX)
        of_all = REFUSE(control, INVALID_REQUEST, "Create at most %d ACLs at a time.", METADATA_RECORDS_PER_OPERATION_MAX);
    acl_set_init(created, image_seed(control->image));
    *response = (struct create_acls_response){.results_count = request->creations_count};
    response->results = arena_calloc(control->arena, (size_t)request->creations_count, sizeof *response->results);
    for (int32_t i = 0; i < request->creations_count; i++) {
        struct acl acl = acl_of_creation(&request->creations[i]);
        struct refusal refusal = is_refused(of_all) ? of_all : acl_create_one(control, &acl, created);
        response->results[i].error_code = refusal.error;
        response->results[i].error_message = is_refused(refusal) ? refusal.message : SLICE_LITERAL("");
    }
    MAP_FOR_EACH (&created->entries, const struct acl_entry, entry) records_add_acl(control->records, &entry->acl, false);
    records_cut(control->records);
    acl_set_deinit(created);
}

/* ---- DeleteAcls ---- */

/* Pointers to ACLs, one after the other. */
static void collect_acl(void *found, const struct acl *acl) { writer_bytes(found, slice_make(&acl, sizeof(const struct acl *))); }
static size_t count_found_acls(const struct writer *found) { return writer_size(found) / sizeof(const struct acl *); }
static const struct acl **found_acls(const struct writer *found) { return (const struct acl **)(void *)found->buf->data; }

/* `room` is the number of ACLs that the request may still delete. */
static struct refusal delete_found_acls(struct control *control, const struct writer *found, size_t *room,
                                        struct delete_acls_response_filter_results *result)
{
    size_t count = count_found_acls(found);
    if (count > *room)
        return REFUSE(control, INVALID_REQUEST, "Cannot remove more than %d acls in a single delete operation.",
                      METADATA_RECORDS_PER_OPERATION_MAX);
    *room -= count;
    result->matching_acls = arena_calloc(control->arena, count, sizeof *result->matching_acls);
    for (size_t i = 0; i < count; i++) {
        const struct acl *acl = found_acls(found)[i];
        records_add_acl(control->records, acl, true);
        result->matching_acls[result->matching_acls_count++] =
            (struct delete_acls_response_matching_acls){.resource_type = acl->resource,
                                                        .resource_name = acl->name,
                                                        .pattern_type = acl->pattern,
                                                        .principal = acl->principal,
                                                        .host = acl->host,
                                                        .operation = acl->operation,
                                                        .permission_type = acl->permission};
    }
    return NOT_REFUSED;
}

/* None of the filters counts: a DENY must not go without the ALLOW that the request names, too. */
static void refuse_all_filters(struct control *control, int32_t fitting_count, struct delete_acls_response *response)
{
    struct refusal refusal = REFUSE(control, INVALID_REQUEST, "Give at most %d filters at a time, or name their resources.", fitting_count);
    budget_reached(control->budgets, BUDGET_REQUEST_ENTRIES, "a DeleteAcls is refused. %.*s", SLICE_ARG(refusal.message));
    records_rollback(control->records);
    for (int32_t i = 0; i < response->filter_results_count; i++)
        response->filter_results[i] =
            (struct delete_acls_response_filter_results){.error_code = refusal.error, .error_message = refusal.message};
}

void acl_delete(struct control *control, const struct delete_acls_request *request, struct delete_acls_response *response)
{
    size_t room = METADATA_RECORDS_PER_OPERATION_MAX, looks = 0;
    int32_t i = 0;
    *response = (struct delete_acls_response){.filter_results_count = request->filters_count};
    response->filter_results = arena_calloc(control->arena, (size_t)request->filters_count, sizeof *response->filter_results);
    for (; i < request->filters_count && looks < LOOKS_MAX; i++) {
        const struct delete_acls_request_filters *f = &request->filters[i];
        struct acl filter = {f->resource_type_filter, f->pattern_type_filter, f->operation,  f->permission_type,
                             f->resource_name_filter, f->principal_filter,    f->host_filter};
        LOCAL_WRITER(found, 0);
        struct refusal refusal = {KAFKA_INVALID_REQUEST, SLICE_LITERAL(ACL_INVALID_FILTER)};
        if (acl_is_valid_filter(&filter)) {
            looks += acl_set_find(&control->image->acls, &filter, collect_acl, &found);
            refusal = delete_found_acls(control, &found, &room, &response->filter_results[i]);
        }
        response->filter_results[i].error_code = refusal.error;
        response->filter_results[i].error_message = refusal.message;
    }
    if (i < request->filters_count) refuse_all_filters(control, i, response);
    records_cut(control->records);
}

/* ---- DescribeAcls ---- */
