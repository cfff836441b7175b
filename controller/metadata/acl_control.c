#include "controller/metadata/acl_control.h"

#include "controller/metadata/feature_control.h"

#include <stdlib.h>

#define ACLS_MAX        200000 /* in a cluster; each takes about 1 KB on every node */
#define INVALID_FILTER  "The filter has an unknown type, operation or permission."
#define ACL_BYTES_MAX   (32 << 20)
#define COMPARISONS_MAX 20000000 /* of filters with ACLs in one request: some tenths of a second of the controller's loop */

struct acl acl_of_creation(const struct create_acls_request_creations *c)
{
    return (struct acl){c->resource_type, c->resource_pattern_type, c->operation, c->permission_type, c->resource_name, c->principal,
                        c->host};
}

struct acl acl_of_deletion(const struct delete_acls_response_matching_acls *d)
{
    return (struct acl){d->resource_type, d->pattern_type, d->operation, d->permission_type, d->resource_name, d->principal, d->host};
}

static bool is_valid_acl_filter(const struct acl *f)
{
    return f->resource >= ACL_ANY && f->resource < ACL_RESOURCE_END && f->pattern >= ACL_ANY && f->pattern <= ACL_PREFIXED &&
           f->operation >= ACL_ANY && f->operation < ACL_OPERATION_END && f->permission >= ACL_ANY && f->permission <= ACL_ALLOW;
}

/* ---- CreateAcls ---- */

static struct refusal create_one_acl(struct control *control, const struct acl *acl, struct acl_set *created)
{
    const struct acl_set *stored = &control->image->acls;
    const char *wrong = acl_check(acl);
    if (wrong) return REFUSE(control, INVALID_REQUEST, "%s", wrong);
    if (acl_set_has(stored, acl) || acl_set_has(created, acl)) return NOT_REFUSED;
    if (map_count(&stored->entries) + map_count(&created->entries) >= ACLS_MAX || stored->bytes + created->bytes >= ACL_BYTES_MAX)
        return REFUSE(control, POLICY_VIOLATION, "A cluster has at most %d ACLs, of %d MB together: use prefixes.", ACLS_MAX,
                      ACL_BYTES_MAX >> 20);
    acl_set_add(created, acl);
    return NOT_REFUSED;
}

/* All ACLs of a request take effect together: an ALLOW must not count before the DENY that comes with it. */
void acl_create(struct control *control, const struct create_acls_request *request, struct create_acls_response *response)
{
    struct refusal of_all = feature_check_level(control, SKIFF_LEVEL_SECURITY, "ACLs");
    struct acl_set *created = arena_alloc(control->arena, sizeof *created);
    if (request->creations_count > METADATA_RECORDS_PER_OPERATION_MAX)
        of_all = REFUSE(control, INVALID_REQUEST, "Create at most %d ACLs at a time.", METADATA_RECORDS_PER_OPERATION_MAX);
    acl_set_init(created, image_seed(control->image));
    *response = (struct create_acls_response){.results_count = request->creations_count};
    response->results = arena_calloc(control->arena, (size_t)request->creations_count, sizeof *response->results);
    for (int32_t i = 0; i < request->creations_count; i++) {
        struct acl acl = acl_of_creation(&request->creations[i]);
        struct refusal refusal = is_refused(of_all) ? of_all : create_one_acl(control, &acl, created);
        response->results[i].error_code = (int16_t)refusal.error;
        response->results[i].error_message = is_refused(refusal) ? refusal.message : SLICE_LITERAL("");
    }
    MAP_FOR_EACH (&created->entries, const struct acl_entry, entry) records_add_acl(control->records, &entry->acl, false);
    records_cut(control->records);
    acl_set_deinit(created);
}

/* ---- DeleteAcls ---- */

/* `room` is the number of ACLs that the request may still delete. */
static struct refusal delete_by_filter(struct control *control, const struct acl *filter, size_t *room,
                                       struct delete_acls_response_filter_results *result)
{
    const struct map *entries = &control->image->acls.entries;
    size_t count = 0;
    if (!is_valid_acl_filter(filter)) return REFUSE(control, INVALID_REQUEST, INVALID_FILTER);
    MAP_FOR_EACH (entries, const struct acl_entry, entry) count += acl_matches_filter(&entry->acl, filter);
    if (count > *room)
        return REFUSE(control, INVALID_REQUEST, "Cannot remove more than %d acls in a single delete operation.",
                      METADATA_RECORDS_PER_OPERATION_MAX);
    *room -= count;
    result->matching_acls = arena_calloc(control->arena, count, sizeof *result->matching_acls);
    MAP_FOR_EACH (entries, const struct acl_entry, entry) {
        const struct acl *acl = &entry->acl;
        if (!acl_matches_filter(acl, filter)) continue;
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

void acl_delete(struct control *control, const struct delete_acls_request *request, struct delete_acls_response *response)
{
    size_t room = METADATA_RECORDS_PER_OPERATION_MAX, filters_max = COMPARISONS_MAX / (map_count(&control->image->acls.entries) + 1);
    struct refusal of_all = NOT_REFUSED;
    if ((size_t)request->filters_count > filters_max)
        of_all = REFUSE(control, INVALID_REQUEST, "Give at most %zu filters at a time.", filters_max);
    *response = (struct delete_acls_response){.filter_results_count = request->filters_count};
    response->filter_results = arena_calloc(control->arena, (size_t)request->filters_count, sizeof *response->filter_results);
    for (int32_t i = 0; i < request->filters_count; i++) {
        const struct delete_acls_request_filters *f = &request->filters[i];
        struct acl filter = {f->resource_type_filter, f->pattern_type_filter, f->operation,  f->permission_type,
                             f->resource_name_filter, f->principal_filter,    f->host_filter};
        struct refusal refusal = is_refused(of_all) ? of_all : delete_by_filter(control, &filter, &room, &response->filter_results[i]);
        response->filter_results[i].error_code = (int16_t)refusal.error;
        response->filter_results[i].error_message = refusal.message;
    }
    records_cut(control->records);
}

/* ---- DescribeAcls ---- */

static int compare_acl_patterns(const struct acl *a, const struct acl *b)
{
    return a->resource != b->resource ? a->resource - b->resource
           : a->pattern != b->pattern ? a->pattern - b->pattern
                                      : slice_compare(a->name, b->name);
}

static int compare_described_acls(const void *left, const void *right)
{
    const struct acl *a = left, *b = right;
    int order = compare_acl_patterns(a, b);
    if (order == 0) order = slice_compare(a->principal, b->principal);
    if (order == 0) order = slice_compare(a->host, b->host);
    return order ? order : a->operation != b->operation ? a->operation - b->operation : a->permission - b->permission;
}

void acl_describe(const struct image *image, bool has_authorizer, const struct describe_acls_request *request, struct arena *arena,
                  struct describe_acls_response *response)
{
    struct acl filter = {request->resource_type_filter, request->pattern_type_filter, request->operation,  request->permission_type,
                         request->resource_name_filter, request->principal_filter,    request->host_filter};
    size_t count = 0;
    *response = (struct describe_acls_response){.error_message = SLICE_LITERAL("")};
    if (!has_authorizer || !is_valid_acl_filter(&filter)) {
        response->error_code = has_authorizer ? KAFKA_INVALID_REQUEST : KAFKA_SECURITY_DISABLED;
        response->error_message = slice_str(has_authorizer ? INVALID_FILTER : "No Authorizer is configured on the broker");
        return;
    }
    struct acl *found = arena_calloc(arena, map_count(&image->acls.entries), sizeof *found);
    MAP_FOR_EACH (&image->acls.entries, const struct acl_entry, entry)
        if (acl_matches_filter(&entry->acl, &filter)) found[count++] = entry->acl;
    qsort(found, count, sizeof *found, compare_described_acls);
    struct describe_acls_response_acls *rows = arena_calloc(arena, count, sizeof *rows);
    response->resources = arena_calloc(arena, count, sizeof *response->resources);
    for (size_t i = 0; i < count; i++) {
        const struct acl *acl = &found[i];
        if (i == 0 || compare_acl_patterns(acl, acl - 1) != 0)
            response->resources[response->resources_count++] = (struct describe_acls_response_resources){
                .resource_type = acl->resource, .resource_name = acl->name, .pattern_type = acl->pattern, .acls = &rows[i]};
        response->resources[response->resources_count - 1].acls_count++;
        rows[i] = (struct describe_acls_response_acls){
            .principal = acl->principal, .host = acl->host, .operation = acl->operation, .permission_type = acl->permission};
    }
}
