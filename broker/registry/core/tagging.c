/* Registrations that add tags to a schema's records and fields, or remove them. See registry_internal.h. */
#include "broker/registry/core/registry_internal.h"
#include "common/array.h"

#define TAGS_TO_ADD    "schemaTagsToAdd"
#define TAGS_TO_REMOVE "schemaTagsToRemove"

/* False: it has the wrong form. Does not refuse. */
static bool read_tag_edit(struct rest_call *call, const json_t *item, bool is_removal, struct schema_tag_edit *edit)
{
    const json_t *entity = doc_get(item, "schemaEntity"), *list = doc_get(item, "tags");
    struct slice type = slice_str(doc_text(entity, "entityType")), *tags = arena_calloc(&call->arena, doc_size(list), sizeof *tags);
    *edit = (struct schema_tag_edit){slice_str(doc_text(entity, "entityPath")), slice_equal_str(type, "sr_field"), is_removal, tags,
                                     doc_size(list)};
    for (size_t i = 0; i < edit->tag_count; i++) {
        tags[i] = slice_str(jansson()->json_string_value(doc_at(list, i)));
        if (tags[i].n == 0) return false;
    }
    return json_is_array(list) && edit->path.n > 0 && (edit->is_field || slice_equal_str(type, "sr_record"));
}

bool rest_read_tag_edits(struct rest_call *call, struct schema_tag_edits *edits)
{
    const json_t *lists[] = {doc_get(call->body, TAGS_TO_ADD), doc_get(call->body, TAGS_TO_REMOVE)};
    struct schema_tag_edit *all = arena_calloc(&call->arena, doc_size(lists[0]) + doc_size(lists[1]), sizeof *all);
    *edits = (struct schema_tag_edits){all, 0};
    if (doc_loose_flag(call->body, "propagateSchemaTags") == doc_flag(true))
        return rest_refuse(
            call, REGISTRY_NOT_PERMITTED,
            "This registry does not pass tags on to a new version: leave propagateSchemaTags out, and name them in " TAGS_TO_ADD ".");
    bool is_good = true;
    for (size_t list = 0; list < 2 && is_good; list++) {
        is_good = !lists[list] || json_is_array(lists[list]);
        for (size_t i = 0; i < doc_size(lists[list]) && is_good; i++)
            is_good = read_tag_edit(call, doc_at(lists[list], i), list == 1, &all[edits->count++]);
    }
    return is_good || rest_refuse(call, REGISTRY_INVALID_SCHEMA,
                                  "Tags to add or remove have the form [{\"schemaEntity\": {\"entityPath\": \"Order.price\", "
                                  "\"entityType\": \"sr_field\" or \"sr_record\"}, \"tags\": [\"PII\"]}].");
}

/* The older form of the request: it becomes a registration of a stored version. */
void serve_tagging(struct rest_call *call)
{
    static const char *const MEMBERS[][2] = {
        {"tagsToAdd", TAGS_TO_ADD}, {"tagsToRemove", TAGS_TO_REMOVE}, {TAGS_TO_ADD, TAGS_TO_ADD}, {TAGS_TO_REMOVE, TAGS_TO_REMOVE},
        {"newVersion", "version"},  {"metadata", "metadata"},         {"ruleSet", "ruleSet"}};
    const struct subject_version *version = rest_find_version(call, false);
    if (!version) return;
    if (doc_get(call->body, "rulesToMerge") || doc_get(call->body, "rulesToRemove")) {
        (void)rest_refuse(call, REGISTRY_NOT_PERMITTED, "This registry has no rulesToMerge and rulesToRemove: send the whole ruleSet.");
        return;
    }
    json_t *registration = rest_keep(call, doc_copy(version->body));
    doc_put(registration, "ruleSet", NULL); /* that of the latest version is inherited */
    doc_put(registration, "version", doc_integer(VERSION_LATEST));
    for (size_t i = 0; i < ARRAY_COUNT(MEMBERS); i++) {
        json_t *value = doc_get(call->body, MEMBERS[i][0]);
        if (value) doc_put(registration, MEMBERS[i][1], json_incref(value));
    }
    call->body = registration;
    serve_registration(call);
}
