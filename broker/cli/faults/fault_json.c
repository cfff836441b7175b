#include "broker/cli/faults/fault_json.h"

#include "common/jansson_library.h"
#include "common/str.h"

#define BYTE_ORDER_MARK "\xef\xbb\xbf"

/* ---- reading ---- */

/* Returns NULL, or what the value must be. Protobuf would take 0 and "" for "not set", and `times: 0` would then hit every request. */
static const char *read_fault_value(const json_t *value, const ProtobufCFieldDescriptor *field, void *to, struct arena *arena)
{
    if (field->type == PROTOBUF_C_TYPE_STRING) {
        *(char **)to = arena_text(arena, slice_str(jansson()->json_string_value(value)));
        return **(char **)to ? NULL : "a string that is not empty";
    }
    if (field->type == PROTOBUF_C_TYPE_BOOL) {
        *(protobuf_c_boolean *)to = json_is_true(value);
        return json_is_boolean(value) ? NULL : "true or false";
    }
    if (field->type == PROTOBUF_C_TYPE_DOUBLE) {
        *(double *)to = jansson()->json_number_value(value);
        return *(double *)to > 0 ? NULL : "a number above 0";
    }
    *(int64_t *)to = jansson()->json_integer_value(value);
    if (str_list_has(SLICE_LITERAL("after, seed"), slice_str(field->name))) return json_is_integer(value) ? NULL : "an integer";
    return *(int64_t *)to > 0 ? NULL : "an integer above 0";
}

static const char *read_fault_member(const char *name, const json_t *value, ProtobufCMessage *message, struct arena *arena)
{
    const ProtobufCMessageDescriptor *type = message->descriptor;
    const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field_by_name(type, name);
    if (!field) {
        const char *names = type->fields[0].name;
        for (unsigned i = 1; i < type->n_fields; i++) names = ARENA_TEXT(arena, "%s, %s", names, type->fields[i].name);
        return ARENA_TEXT(arena, "there is no field '%s': use %s", name, names);
    }
    const char *expected = json_is_null(value) ? NULL : read_fault_value(value, field, (char *)message + field->offset, arena);
    return expected ? ARENA_TEXT(arena, "%s must be %s", name, expected) : NULL;
}

const char *fault_json_read(struct slice text, ProtobufCMessage *message, struct arena *arena)
{
    const struct jansson *library = jansson();
    json_error_t error;
    if (!library) return JANSSON_MISSING;
    size_t start = str_begins_with(text, BYTE_ORDER_MARK) ? strlen(BYTE_ORDER_MARK) : 0;
    json_t *object = library->json_loadb((const char *)text.p + start, text.n - start, JSON_REJECT_DUPLICATES, &error);
    if (!object) return ARENA_TEXT(arena, "the body must be a JSON object: %s", error.text);
    const char *reason = json_is_object(object) ? NULL : "the body must be a JSON object, not an array";
    for (void *at = library->json_object_iter(object); at && !reason; at = library->json_object_iter_next(object, at)) {
        const char *name = library->json_object_iter_key(at);
        reason = read_fault_member(name, library->json_object_get(object, name), message, arena);
    }
    library->json_delete(object);
    return reason;
}

/* ---- writing ---- */

/* json_put_real() would show 0.1 as 0.10000000000000001. */
static void put_fault_fraction(struct json *json, const char *name, double value)
{
    char member[64];
    (void)snprintf(member, sizeof member, "\"%s\":%.15g", name, value);
    json_put_members(json, slice_str(member));
}

void fault_json_put_fields(struct json *json, const ProtobufCMessage *message)
{
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        const void *at = (const char *)message + field->offset;
        if (field->type == PROTOBUF_C_TYPE_STRING && **(char *const *)at) json_put_text(json, field->name, slice_str(*(char *const *)at));
        if (field->type == PROTOBUF_C_TYPE_BOOL && *(const protobuf_c_boolean *)at) json_put_flag(json, field->name, true);
        if (field->type == PROTOBUF_C_TYPE_DOUBLE && *(const double *)at > 0) put_fault_fraction(json, field->name, *(const double *)at);
        if (field->type == PROTOBUF_C_TYPE_INT64 && *(const int64_t *)at) json_put_number(json, field->name, *(const int64_t *)at);
    }
}

static void put_fault_status(struct json *json, const Skiff__FaultStatus *status)
{
    json_put_number(json, "id", status->id);
    fault_json_put_fields(json, &status->rule->base);
    json_put_number(json, "hits", status->hits);
}

static void put_fault_list(struct json *json, const struct fault_result *result)
{
    json_begin_array(json, "faults");
    for (size_t i = 0; i < result->rule_count; i++) {
        json_begin_object(json, NULL);
        put_fault_status(json, &result->rules[i]);
        json_end(json);
    }
    json_end(json);
}

void fault_json_put_result(struct json *json, const Skiff__FaultRequest *request, const struct fault_result *result)
{
    json_begin_object(json, NULL);
    if (request->body_case == SKIFF__FAULT_REQUEST__BODY_ACTION) {
        Skiff__FaultAction done = *request->action;
        done.member = result->member;
        fault_json_put_fields(json, &done.base);
    } else if (request->body_case == SKIFF__FAULT_REQUEST__BODY_ADD || request->id) {
        put_fault_status(json, result->rules);
    } else {
        put_fault_list(json, result);
    }
    if (result->is_partial) json_put_flag(json, "complete", false);
    json_end(json);
}
