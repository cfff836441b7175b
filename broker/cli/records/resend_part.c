/* From a key or value in a line to its bytes. resend.h has the rule. */
#include "broker/cli/records/resend.h"

#include "broker/cli/reader/json_text.h"
#include "broker/cli/records/json_edit.h"
#include "broker/cli/records/plain_encoders.h"
#include "broker/registry/core/subject_name.h"
#include "common/json.h"
#include "common/map.h"

struct part_task {
    struct resend *resend;
    struct send_checks *checks;
    struct arena *arena;
    const struct input_record *input;
    const struct input_part *part;
    enum part_side side;
    const char *name, *encode_option;
    struct produced_record *record;
    struct slice id_header;
    struct value_frame frame; /* of the line's bytes, or else of its schema id */
    bool has_frame;
    enum decoder_kind decoder; /* one without a schema that has made the JSON; otherwise DECODER_AUTO */
    struct value_error error;
};

/* What the line's JSON is to its bytes. */
struct comparison {
    struct slice original; /* what the bytes decode to; null if that is not known, and the JSON then counts as changed */
    bool is_changed;
    bool is_misfit;       /* the bytes are JSON that breaks its schema */
    const char *omission; /* see value_omission() */
};

static void set_part_bytes(const struct part_task *task, struct slice bytes)
{
    *(task->side == PART_KEY ? &task->record->plain.key : &task->record->plain.value) = bytes;
}

static bool is_json_null(struct slice json) { return slice_equal_str(json, "null"); }

/* jq also gives null for a misspelt path, and a tombstone deletes its key. */
static bool resend_null(const struct part_task *task)
{
    if (task->side != PART_VALUE || task->resend->has_noted_tombstone) return true;
    task->resend->has_noted_tombstone = true;
    send_checks_note(task->checks, "its value is null now, so it is sent as a tombstone");
    return true;
}

/* `why` says why the bytes cannot be compared with the JSON. */
static bool refuse_uncompared(const struct part_task *task, const char *why)
{
    bool is_of_file = task->part->decoder && !task->part->subject;
    const char *option = !is_of_file ? task->encode_option : task->side == PART_KEY ? "--key-subject" : "--subject";
    return send_checks_refuse(task->checks,
                              "its %s may have been corrected, and cannot be compared with its bytes: %s. Give %s to encode it by %s, or "
                              "--keep-bytes to send the bytes",
                              task->name, is_of_file ? "they were read by a schema file" : why, option,
                              is_of_file ? "a registered schema" : "the topic's schema");
}

static struct comparison compare_with_original(const struct part_task *task, struct slice original)
{
    return (struct comparison){original, .is_changed = !original.p || json_edit_differs(original, task->part->json, task->arena)};
}

/* Refuses JSON that is about to be encoded, if that may lose what the user has not touched. */
static bool check_nothing_is_lost(const struct part_task *task, struct comparison comparison)
{
    const char *name = task->name, *bytes_member = task->part->is_downloaded ? name : ARENA_TEXT(task->arena, "%s_base64", name);
    if (comparison.is_changed && task->part->has_editable_bytes)
        return send_checks_refuse(task->checks, "its members \"%s\" and \"decoded_%s\" differ: remove the one that you have not corrected",
                                  name, name);
    if (comparison.omission)
        return send_checks_refuse(task->checks, "its %s would lose %s. To send it anyway, remove the member \"%s\" from the line", name,
                                  comparison.omission, bytes_member);
    if (!comparison.is_changed || !comparison.original.p) return true;
    struct json_rounding number = json_edit_find_rounding(comparison.original, task->part->json, task->arena);
    return !number.exact.p ||
           send_checks_refuse(task->checks,
                              "its %s had %.*s and now has %.*s, as JavaScript and jq before 1.7 round it. Use an editor or a newer jq, "
                              "or if you mean that number, remove the member \"%s\" from the line",
                              name, QUOTE_ARG(number.exact), QUOTE_ARG(number.rounded), bytes_member);
}

/* Sends bytes whose schema, if they name one, is not known as it was meant. `json` is what they meant; null if the line does not say. */
static bool resend_bytes(const struct part_task *task, struct slice json)
{
    set_part_bytes(task, task->part->bytes);
    if (!task->has_frame || task->resend->keeps_bytes) return true;
    const struct record_part *seen = send_checks_read(task->checks, &task->record->plain, task->side);
    if (!seen->is_json || seen->mark || (json.p && !json_edit_differs(seen->text, json, task->arena))) return true;
    return send_checks_refuse(task->checks,
                              "its %s would be read as %.*s in topic %s, and the line does not show that its schema id meant the same. "
                              "Consume it with %s registry, or give --keep-bytes to send the bytes",
                              task->name, QUOTE_ARG(seen->text), task->checks->access->topic,
                              task->side == PART_KEY ? "--key-decoder" : "--decoder");
}

/* ---- finding the schema ---- */

static struct schema_match find_task_schema(const struct part_task *task, const char *subject)
{
    struct schema_supplier supplier = record_codec_supplier(task->checks->access->codec);
    return supplier.find(supplier.user, subject, &task->frame);
}

static const char *subject_of_topic(const struct part_task *task, const char *topic)
{
    return ARENA_TEXT(task->arena, "%s-%s", topic, task->name);
}

/* The schema that the record names, as it was meant where the record comes from. */
static struct schema_match find_former_schema(const struct part_task *task)
{
    if (!task->has_frame) return (struct schema_match){RELATION_MISSING, .reason = "they name no schema"};
    if (task->part->subject) return find_task_schema(task, task->part->subject);
    const char *own = subject_of_topic(task, task->checks->access->topic);
    const char *former = task->input->topic ? subject_of_topic(task, task->input->topic) : own;
    if (find_task_schema(task, former).relation != RELATION_OWN && find_task_schema(task, own).relation == RELATION_OWN) former = own;
    return find_task_schema(task, former);
}

/* Another registry may have the id for another schema. */
static bool is_schema_of_line(const struct part_task *task, struct schema_match match)
{
    const struct input_part *part = task->part;
    bool is_named = match.relation == RELATION_SHARED && slice_equal(slice_str(match.schema->subject), slice_str(part->subject));
    return match.schema && (!part->subject || match.relation == RELATION_OWN || is_named) &&
           (part->version < 0 || match.schema->version < 0 || part->version == match.schema->version);
}

static const char *explain_other_schema(const struct part_task *task, struct schema_match match)
{
    return match.reason ? match.reason : ARENA_TEXT(task->arena, "this registry has the id for another version of %s", task->part->subject);
}

/* ---- encoding ---- */

struct message_trial {
    struct part_task *task;
    const struct record_schema *schema;
    struct slice json, chosen;
    size_t fitting;
};

static void try_protobuf_message(void *user, struct slice name)
{
    struct message_trial *trial = user;
    if (!value_encode(trial->schema->values, 1, name, trial->json, &trial->task->error).p) return;
    trial->chosen = name;
    trial->fitting++;
}

/* The older lines name no Protobuf message, and its fields must tell. False if several messages fit. */
static bool choose_task_message(struct part_task *task, const struct record_schema *schema, struct slice json, struct slice *message)
{
    struct message_trial trial = {.task = task, .schema = schema, .json = json};
    *message = SLICE_NULL;
    if (schema->type != SCHEMA_PROTOBUF) return true;
    if (task->part->message) *message = slice_str(task->part->message);
    if (!message->p && task->has_frame && (task->frame.data.p || task->id_header.p))
        *message = value_type_name(schema->values, &task->frame, &(uint64_t){UINT64_MAX}, &task->error);
    if (message->p) return true;
    schema_visit_messages(value_codec_schema(schema->values), try_protobuf_message, &trial);
    *message = trial.chosen;
    return trial.fitting < 2 ||
           send_checks_refuse(task->checks, "its %s fits several messages of the schema: name one in the member \"%s_message\"", task->name,
                              task->name);
}

static bool refuse_misfit(const struct part_task *task, const struct record_schema *schema)
{
    return send_checks_refuse(task->checks, "its %s does not fit schema %d: %s", task->name, schema->id, task->error.message);
}

/* With the schema's id in front, and Protobuf's message indexes. Null if the line is refused. */
static struct slice encode_task_json(struct part_task *task, const struct record_schema *schema, struct slice json)
{
    struct slice message;
    if (!choose_task_message(task, schema, json, &message)) return SLICE_NULL;
    struct slice bytes = value_encode(schema->values, schema->id, message, json, &task->error);
    if (!bytes.p) (void)refuse_misfit(task, schema);
    if (bytes.p && !task->resend->has_noted_encoding[task->side])
        send_checks_note(task->checks, "its %s is encoded anew, by schema %d%s%s", task->name, schema->id, schema->subject ? " of " : "",
                         schema->subject ? schema->subject : "");
    task->resend->has_noted_encoding[task->side] = true;
    return bytes.p ? arena_copy(task->arena, bytes) : SLICE_NULL;
}

/* A header with the former id would overrule the one in front. */
static void set_bytes_of_new_schema(const struct part_task *task, struct slice bytes)
{
    struct plain_record *record = &task->record->plain;
    struct record_header *kept = arena_calloc(task->arena, record->header_count, sizeof *kept);
    size_t count = 0;
    for (size_t i = 0; i < record->header_count; i++)
        if (!value_is_id_header(record->headers[i].key, task->side == PART_KEY)) kept[count++] = record->headers[i];
    record->headers = kept;
    record->header_count = count;
    set_part_bytes(task, bytes);
}

/* ---- by the schema that the record names ---- */

/* The id must mean the same to the topic's consumers. `json` is what the schema makes of the bytes; null if that is not known yet. */
static bool check_meaning_in_topic(struct part_task *task, const struct record_schema *schema, struct slice bytes, struct slice json)
{
    const char *subject = arena_text(task->arena, slice_str(schema->subject));
    uint64_t hash = map_hash((uint64_t)schema->id * PART_SIDES + task->side, slice_str(subject)) | 1;
    uint64_t *settled = &task->resend->settled[hash / 2 % RESEND_SETTLED_MAX];
    struct value_frame frame;
    set_part_bytes(task, bytes);
    task->record->is_judged[task->side] = true;
    if (*settled == hash) return true;
    if (!json.p && value_read_frame(bytes, task->id_header, &frame, &task->error))
        json = arena_copy(task->arena, value_decode(schema->values, &frame, &task->error));
    const struct record_part *seen = send_checks_read(task->checks, &task->record->plain, task->side);
    if (seen->mark == MARK_BAD || (seen->is_json && !slice_equal(seen->text, json)))
        return send_checks_refuse(
            task->checks,
            "the schema id of its %s means something else in topic %s: %s. Give %s to encode it by the topic's schema, "
            "or --keep-bytes to send the bytes",
            task->name, task->checks->access->topic,
            seen->mark == MARK_BAD ? seen->reason : ARENA_TEXT(task->arena, "it would be read as %.*s", QUOTE_ARG(seen->text)),
            task->encode_option);
    if (seen->mark) send_checks_note_format(task->checks, task->side, seen);
    /* A schema of another context may agree on this record, and differ on the next. */
    if (!seen->is_json || (seen->subject && slice_equal(subject_context(seen->subject), subject_context(subject)))) *settled = hash;
    return true;
}

static bool encode_by_former_schema(struct part_task *task, const struct record_schema *schema, struct slice json)
{
    struct slice bytes = encode_task_json(task, schema, json);
    return bytes.p && check_meaning_in_topic(task, schema, value_frame_like(schema->values, bytes, &task->frame, task->arena), SLICE_NULL);
}

/* A line may have Protobuf's defaults, or not. `schema` may be NULL. */
static struct comparison compare_with_bytes(struct part_task *task, const struct record_schema *schema)
{
    struct slice given = task->part->json, json = schema ? value_decode(schema->values, &task->frame, &task->error) : SLICE_NULL;
    bool is_misfit = !json.p && schema && schema->type == SCHEMA_JSON && json_text_is_value(json_text_trim(task->frame.data));
    if (is_misfit) json = json_text_trim(task->frame.data);
    struct comparison comparison = compare_with_original(task, !json.p                    ? json
                                                               : slice_equal(json, given) ? given
                                                                                          : arena_copy(task->arena, json));
    comparison.is_misfit = is_misfit;
    if (!json.p || schema->type != SCHEMA_PROTOBUF) return comparison;
    const char *omission = value_omission(schema->values);
    if (omission) comparison.omission = arena_text(task->arena, slice_str(omission));
    struct slice full = comparison.is_changed ? value_decode_with_defaults(schema->values, &task->frame, &task->error) : SLICE_NULL;
    if (full.p) comparison.is_changed = json_edit_differs(full, given, task->arena);
    return comparison;
}

static bool resend_decoded_bytes(struct part_task *task)
{
    if (task->has_frame && task->frame.id >= 0 && task->part->schema_id >= 0 && task->frame.id != task->part->schema_id)
        return send_checks_refuse(task->checks,
                                  "its %s has the schema id %d, but its bytes have %d: give %s to encode it by another schema", task->name,
                                  task->part->schema_id, task->frame.id, task->encode_option);
    struct schema_match match = find_former_schema(task);
    struct comparison comparison = compare_with_bytes(task, match.schema);
    if (!comparison.is_changed)
        return comparison.is_misfit ? resend_bytes(task, task->part->json)
                                    : check_meaning_in_topic(task, match.schema, task->part->bytes, comparison.original);
    if (is_json_null(task->part->json)) return resend_null(task);
    if (!is_schema_of_line(task, match)) return refuse_uncompared(task, explain_other_schema(task, match));
    if (!comparison.original.p)
        return refuse_uncompared(task, ARENA_TEXT(task->arena, "they do not fit their schema in this registry (%s)", task->error.message));
    return check_nothing_is_lost(task, comparison) && encode_by_former_schema(task, match.schema, task->part->json);
}

/* JSON without bytes. In place of bytes that were not decoded, it gets the topic's format unless their id is one of the topic's. */
static bool resend_bare_json(struct part_task *task)
{
    const struct input_part *part = task->part;
    const char *topic = task->checks->access->topic;
    if (part->is_decoded && task->has_frame) {
        struct schema_match match = find_former_schema(task);
        if (is_schema_of_line(task, match)) return encode_by_former_schema(task, match.schema, part->json);
        return send_checks_refuse(task->checks, "its %s cannot be encoded: %s. Give %s to encode it by the topic's schema", task->name,
                                  explain_other_schema(task, match), task->encode_option);
    }
    struct schema_match match =
        task->has_frame ? find_task_schema(task, subject_of_topic(task, topic)) : (struct schema_match){.relation = RELATION_MISSING};
    if (match.relation == RELATION_OWN) return encode_by_former_schema(task, match.schema, part->json);
    task->has_frame = false;
    match = record_reader_format(send_checks_reader(task->checks), topic, task->side);
    if (match.relation == RELATION_UNKNOWN || (part->is_decoded && !match.schema))
        return send_checks_refuse(task->checks, "its %s is JSON, and the topic's schema for it is not known: %s. A string is sent as it is",
                                  task->name, match.reason);
    struct slice bytes =
        match.schema ? encode_task_json(task, match.schema, part->json) : plain_encode(DECODER_JSON, part->json, task->arena);
    set_bytes_of_new_schema(task, bytes);
    task->record->is_judged[task->side] = true;
    return bytes.p != NULL;
}

/* ---- by a decoder without a schema ---- */

static struct slice show_by_decoder(struct part_task *task)
{
    enum decoder_kind kind = task->decoder;
    const struct input_part *part = task->part;
    LOCAL_WRITER(shown, 0);
    if (kind == DECODER_HEX) writer_u8(&shown, '"');
    bool fits = kind == DECODER_INTERNAL
                    ? decode_internal_record(task->input->topic ? task->input->topic : "", task->input->parts[PART_KEY].bytes,
                                             task->side == PART_KEY ? SLICE_NULL : part->bytes, &shown, &task->error)
                    : decode_without_schema(kind, part->bytes, &shown, &task->error);
    if (kind == DECODER_HEX) writer_u8(&shown, '"');
    return fits ? arena_copy(task->arena, writer_slice(&shown)) : SLICE_NULL;
}

static bool resend_by_decoder(struct part_task *task)
{
    const struct input_part *part = task->part;
    struct comparison comparison = compare_with_original(task, part->bytes.p ? show_by_decoder(task) : SLICE_NULL);
    if (!comparison.is_changed) return resend_bytes(task, SLICE_NULL);
    if (is_json_null(part->json)) return resend_null(task);
    if (!check_nothing_is_lost(task, comparison)) return false;
    struct slice bytes = plain_encode(task->decoder, part->json, task->arena);
    set_part_bytes(task, bytes);
    return bytes.p || send_checks_refuse(task->checks, "its %s was corrected, but cannot be written as the decoder %s reads it", task->name,
                                         part->decoder);
}

/* ---- by a schema that the options name ---- */

/* Bytes that were not decoded are taken as the text of JSON, or else as a string. */
static struct slice encode_raw_text(struct part_task *task, struct record_encoder *encoder, struct slice message)
{
    struct slice text = task->part->bytes, bytes = record_encode(encoder, message, text, &task->error);
    if (bytes.p || decoder_utf8_prefix(text) < text.n || (text.n > 0 && text.p[0] <= 1)) return bytes;
    LOCAL_WRITER(quoted, 0);
    struct value_error error;
    json_put_text(&(struct json){.buffer = &quoted}, NULL, text);
    bytes = record_encode(encoder, message, writer_slice(&quoted), &error);
    return bytes;
}

/* Only to notice a loss. The bytes may come from another registry, which has the chosen schema under another id, or have no id. */
static struct comparison compare_by_any_means(struct part_task *task, const struct record_schema *chosen)
{
    if (task->decoder) return compare_with_original(task, show_by_decoder(task));
    struct schema_match former = find_former_schema(task);
    struct comparison comparison = compare_with_bytes(task, is_schema_of_line(task, former) ? former.schema : NULL);
    if (comparison.original.p) return comparison;
    if (task->has_frame) return compare_with_bytes(task, chosen);
    struct slice indexes = value_message_indexes(chosen->values, slice_str(task->part->message), &task->error);
    if (!indexes.p) return comparison;
    task->frame = (struct value_frame){.id = -1, .indexes = arena_copy(task->arena, indexes), .data = task->part->bytes};
    return compare_with_bytes(task, chosen);
}

static bool encode_by_option(struct part_task *task, struct record_encoder *encoder)
{
    const struct input_part *part = task->part;
    const struct record_schema *schema = record_encoder_schema(encoder);
    ASSERT(schema);
    const char *given = task->side == PART_VALUE ? task->resend->message : NULL;
    struct slice message = slice_str(given ? given : schema->type == SCHEMA_PROTOBUF ? part->message : NULL);
    if (is_json_null(part->json)) return resend_null(task);
    if (part->json.p && part->bytes.p && !check_nothing_is_lost(task, compare_by_any_means(task, schema))) return false;
    struct slice bytes = part->json.p ? record_encode(encoder, message, part->json, &task->error) : encode_raw_text(task, encoder, message);
    if (!bytes.p && !part->json.p && task->has_frame)
        return send_checks_refuse(task->checks, "its %s was not decoded, so %s has no JSON to encode", task->name, task->encode_option);
    if (!bytes.p) return refuse_misfit(task, schema);
    set_bytes_of_new_schema(task, arena_copy(task->arena, bytes));
    task->record->is_judged[task->side] = task->checks->lines->sender.sent > 0;
    return true;
}

/* ---- choosing ---- */

static void read_task_frame(struct part_task *task)
{
    task->id_header = plain_record_id_header(&task->record->plain, task->side);
    if (task->part->bytes.p || task->id_header.p) {
        task->has_frame = value_read_frame(task->part->bytes, task->id_header, &task->frame, &task->error);
    } else {
        task->frame = (struct value_frame){.id = task->part->schema_id};
        task->has_frame = task->part->schema_id >= 0;
    }
}

bool resend_part(struct resend *resend, const struct input_record *input, enum part_side side, struct produced_record *record)
{
    const struct input_part *part = &input->parts[side];
    struct part_task task = {resend,
                             resend->checks,
                             &resend->arena,
                             input,
                             part,
                             side,
                             part_side_name(side),
                             side == PART_KEY ? "--encode-key" : "--encode",
                             .record = record};
    enum decoder_kind kind;
    if (!part->bytes.p && !part->json.p) return true;
    read_task_frame(&task);
    if (decoder_parse(slice_str(part->decoder), &kind) && kind >= DECODER_JSON && kind <= DECODER_INTERNAL) task.decoder = kind;
    if (resend->encoders[side]) return encode_by_option(&task, resend->encoders[side]);
    if (part->bytes.p && (!part->json.p || resend->keeps_bytes || part->is_unchanged)) return resend_bytes(&task, part->json);
    if (task.decoder) return resend_by_decoder(&task);
    return part->bytes.p ? resend_decoded_bytes(&task) : resend_bare_json(&task);
}
