/* The reader and the filter of a request (broker/cli/reader), as its parameters choose them. See page_internal.h. */
#include "broker/cli/command/units.h"
#include "broker/cli/console/page_internal.h"
#include "broker/cli/schemas/record_codec.h"

#define DAY_MINUTES 1440

/* Only a request that names "auto" gets Kafka's internal topics decoded, since decode=1 alone has always left them as they are. */
static bool choose_page_decoder(struct page_job *job, enum part_side side, struct decoder *decoder)
{
    const char *name = page_part_parameter(job, side, "decoder");
    decoder->subject = page_part_parameter(job, side, "subject");
    decoder->message = page_part_parameter(job, side, "message");
    decoder->kind = decoder->subject ? DECODER_SCHEMA : DECODER_AUTO;
    if (!name) return true;
    if (decoder->subject)
        return page_fail(job, HTTP_BAD_REQUEST, "give %s_decoder or %s_subject, not both", part_side_name(side), part_side_name(side));
    if (!decoder_parse(slice_str(name), &decoder->kind))
        return page_fail(job, HTTP_BAD_REQUEST, "%s_decoder must be one of %s, not '%s'", part_side_name(side), DECODER_NAMES, name);
    if (decoder->kind == DECODER_AUTO && decoder_is_internal_topic(job->topic)) decoder->kind = DECODER_INTERNAL;
    return true;
}

bool page_make_reader(struct page_job *job, bool decodes)
{
    struct decoder decoders[PART_SIDES] = {{.kind = DECODER_RAW}, {.kind = DECODER_RAW}};
    job->topic = arena_text(&job->texts, page_parameter(job, "name"));
    for (enum part_side side = PART_KEY; decodes && side < PART_SIDES; side++)
        if (!choose_page_decoder(job, side, &decoders[side])) return false;
    job->reader = record_reader_create(record_codec_supplier(page_codec(job)), decoders);
    return true;
}

void page_read_pick(struct page_job *job, const struct scan_pick *pick)
{
    record_reader_take_stored(job->reader, job->topic, pick->range->row->partition,
                              pick->is_log_append_time ? "LogAppendTime" : "CreateTime", pick->record);
}

/* ---- the filter ---- */

static bool add_page_expression(struct page_job *job, const char *parameter)
{
    struct filter_error error;
    if (record_filter_add_expression(job->filter, page_parameter(job, parameter), &error)) return true;
    job->wrong_parameter = parameter;
    job->wrong_at = error.at;
    return page_fail(job, HTTP_BAD_REQUEST, "%s", error.message);
}

/* 0: the parameter names no place. */
static unsigned search_places_of(struct slice in)
{
    if (!in.p) return SEARCH_KEY | SEARCH_VALUE | SEARCH_HEADERS;
    if (slice_equal_str(in, "key")) return SEARCH_KEY;
    if (slice_equal_str(in, "value")) return SEARCH_VALUE;
    if (slice_equal_str(in, "header")) return SEARCH_HEADERS;
    return slice_equal_str(in, "auto") ? SEARCH_ALL : 0;
}

bool page_make_filter(struct page_job *job)
{
    int64_t zone_minutes = 0;
    if (!page_number(job, "zone", -DAY_MINUTES, DAY_MINUTES, &zone_minutes)) return false;
    struct filter_clock clock = {units_parse_time, env_wall_ms(client_env(job->client)), zone_minutes * 60000};
    struct slice in = page_parameter(job, "in");
    struct slice key = page_parameter(job, "key");
    struct slice text = page_parameter(job, "search");
    bool has_expression = page_parameter(job, "filter").p != NULL;
    unsigned places = search_places_of(in);
    if (!places) return page_fail(job, HTTP_BAD_REQUEST, "in must be auto, key, value or header, not '%.*s'", SLICE_ARG(in));
    if (!key.p && text.n == 0 && !has_expression) return true;
    job->filter = record_filter_create(clock);
    if (key.p) record_filter_add_key(job->filter, key);
    if (has_expression && !add_page_expression(job, "filter")) return false;
    if (text.n > 0 && places == SEARCH_ALL && record_filter_is_expression(text, clock)) return add_page_expression(job, "search");
    if (text.n > 0) record_filter_add_text(job->filter, text, places);
    return true;
}
