/* GET /topics/NAME/format: the schemas that a topic's keys and values are expected to have, each with an example for the send form. */
#include "broker/cli/console/page_internal.h"
#include "broker/cli/schemas/record_codec.h"

#define EXAMPLE_BYTES_MAX ((size_t)1 << 20)

static void put_message_name(void *user, struct slice name)
{
    if (page_has_room()) json_put_text(user, NULL, name);
}

static void put_schema_example(struct json *json, const struct record_schema *schema, const char *message)
{
    struct value_error error = {0};
    struct slice example = value_example(schema->values, slice_str(message), &error);
    bool is_too_large = example.n > EXAMPLE_BYTES_MAX;
    json_put_text(json, "example", is_too_large ? SLICE_NULL : example);
    if (is_too_large || *error.message)
        json_put_text(json, "warning", slice_str(is_too_large ? "the example has more than 1 MiB" : error.message));
}

static void put_part_format(struct page_job *job, enum part_side side)
{
    struct json *json = &job->json;
    struct schema_supplier supplier = record_codec_supplier(page_codec(job));
    const char *subject = page_part_parameter(job, side, "subject");
    struct schema_match match =
        subject ? supplier.latest(supplier.user, subject, true) : record_reader_format(job->reader, job->topic, side);
    json_begin_object(json, part_side_name(side));
    json_put_text(json, "subject", slice_str(match.schema ? match.schema->subject : NULL));
    if (match.relation == RELATION_UNKNOWN || (subject && !match.schema)) json_put_text(json, "warning", slice_str(match.reason));
    if (match.schema) {
        json_put_known(json, "version", match.schema->version);
        json_put_text(json, "schema_type", slice_str(schema_type_name(match.schema->type)));
        put_schema_example(json, match.schema, page_part_parameter(job, side, "message"));
        json_begin_array(json, "messages");
        schema_visit_messages(value_codec_schema(match.schema->values), put_message_name, json);
        json_end(json);
    }
    json_end(json);
}

void page_topic_format(struct page_job *job)
{
    if (!page_connect(job, PAGE_QUESTION_MS) || !page_make_reader(job, false)) return;
    json_begin_object(&job->json, NULL);
    for (enum part_side side = PART_KEY; side < PART_SIDES; side++) put_part_format(job, side);
    json_end(&job->json);
}
