/* Requests about contexts (subject_name.h). See registry_internal.h. */
#include "broker/registry/core/registry_internal.h"
#include "common/str.h"

json_t *rest_describe_context(struct slice context)
{
    return doc_string(context.n ? slice_make(context.p + 1, context.n - 2) : SLICE_LITERAL("."));
}

void serve_contexts(struct rest_call *call)
{
    json_t *listed = rest_keep(call, doc_array());
    const char *prefix = rest_parameter(call, "contextPrefix");
    size_t count = 0;
    MAP_FOR_EACH (&call->catalog->contexts, struct subject_context, context)
        if (context->is_listed) doc_append(listed, rest_describe_context(slice_str(context->name)));
    const char **names = doc_sorted_names(listed, &call->arena, &count);
    if (!rest_begin_list(call)) return;
    for (size_t i = 0; i < count; i++)
        if ((!prefix || str_begins_with(slice_str(names[i]), prefix)) && rest_wants_item(call))
            rest_add_item(call, doc_string(slice_str(names[i])));
    rest_end_list(call);
}

static bool check_context_deletion(struct rest_call *call)
{
    if (!*call->subject) return rest_refuse(call, REGISTRY_NOT_PERMITTED, "The default context cannot be deleted.");
    MAP_FOR_EACH (&call->catalog->subjects, struct subject, subject)
        if (is_subject_in_scope(subject->name, call->subject))
            return rest_refuse(call, REGISTRY_CONTEXT_NOT_EMPTY, "The context '%s' has subjects: delete them permanently first.",
                               call->subject);
    return true;
}

/* Its highest id stays, so no id is given again if the context comes back. */
void serve_context_deletion(struct rest_call *call)
{
    if (!check_context_deletion(call)) return;
    change_list_context(&call->change, call->subject, false);
    call->answer->status = REGISTRY_NO_CONTENT;
}

/* The right that the route has demanded holds there too: the context does not count for ACLs. */
bool rest_move_to_other_context(struct rest_call *call, bool with_deleted)
{
    const struct subject *first = NULL;
    if (call->names_context || strlen(call->subject) > SUBJECT_BYTES_MAX || catalog_subject(call->catalog, call->subject)) return false;
    MAP_FOR_EACH (&call->catalog->contexts, struct subject_context, context) {
        struct arena_mark mark = arena_mark(&call->arena);
        const struct subject *subject = catalog_subject(call->catalog, subject_qualify(call->subject, context->name, &call->arena));
        arena_rewind(&call->arena, mark);
        if (!subject || (!with_deleted && !subject_find_version(subject, VERSION_LATEST))) continue;
        if (!first || strcmp(subject->name, first->name) < 0) first = subject;
    }
    if (first) call->subject = first->name;
    return first != NULL;
}
