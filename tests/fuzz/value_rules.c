#include "tests/fuzz/value_rules.h"

#include "broker/registry/formats/value.h"
#include "common/assert.h"
#include "common/charset.h"
#include "common/str.h"

#include <stdio.h>
#include <stdlib.h>

/* A schema that leads in circles takes its million steps for each call, so a first check with these decides whether to go on. */
#define TRIAL_STEPS 50000u

struct value_trial {
    struct value_codec *codec;
    struct arena arena;
    struct slice message; /* of Protobuf */
    struct value_error error;
};

static void expect_legible(struct slice text)
{
    for (size_t at = 0, size; at < text.n; at += size) {
        size = charset_utf8_size(text.p + at, text.n - at);
        ASSERT(size > 0 && !charset_is_control(text.p + at, size));
    }
}

/* Returns `has_worked`. A call that had to work may still meet a limit, or a keyword that cannot be evaluated. */
static bool judge_call(const struct value_trial *trial, bool has_worked, bool had_to_work)
{
    if (has_worked) return true;
    const struct slice message = slice_str(trial->error.message);
    ASSERT(message.n > 0);
    expect_legible(message);
    expect_legible(slice_str(trial->error.path));
    if (!had_to_work || str_begins_with(message, "the record ")) return false;
    (void)fprintf(stderr, "%s\n", trial->error.message);
    abort();
}

static struct slice decode_copy(struct value_trial *trial, const struct value_frame *frame, bool must_work)
{
    trial->error = (struct value_error){0};
    struct slice json = arena_copy(&trial->arena, value_decode(trial->codec, frame, &trial->error));
    if (judge_call(trial, json.p, must_work)) expect_legible(json);
    return json;
}

/* Returns the JSON of the result, or null. What is encoded passes the check. */
static struct slice encode_and_decode(struct value_trial *trial, struct slice json, bool must_work)
{
    struct value_frame frame;
    trial->error = (struct value_error){0};
    struct slice bytes = arena_copy(&trial->arena, value_encode(trial->codec, 1, trial->message, json, &trial->error));
    if (!judge_call(trial, bytes.p, must_work)) return SLICE_NULL;
    bool is_framed = value_read_frame(bytes, SLICE_NULL, &frame, &trial->error);
    ASSERT(is_framed && frame.id == 1);
    return judge_call(trial, value_check(trial->codec, &frame, &trial->error), true) ? decode_copy(trial, &frame, false) : SLICE_NULL;
}

/* What is decoded can be encoded. The first round may drop a repeated key or a NaN's payload; then nothing changes any more. */
static void expect_round_trips(struct value_trial *trial, struct slice json)
{
    struct slice second = json.p ? encode_and_decode(trial, json, true) : SLICE_NULL;
    struct slice third = second.p ? encode_and_decode(trial, second, true) : SLICE_NULL;
    struct slice fourth = third.p ? encode_and_decode(trial, third, true) : SLICE_NULL;
    ASSERT(!fourth.p || slice_equal(third, fourth));
}

static void expect_example(struct value_trial *trial)
{
    struct slice json = arena_copy(&trial->arena, value_example(trial->codec, SLICE_NULL, &trial->error));
    if (!judge_call(trial, json.p, false)) return;
    expect_legible(json);
    if (!trial->error.message[0]) (void)encode_and_decode(trial, json, true);
}

static void try_value(struct value_trial *trial, enum schema_type type, struct slice data)
{
    const struct value_frame frame = {.data = data};
    uint64_t steps = TRIAL_STEPS, few_steps = data.n;
    bool fits_briefly = value_check_within(trial->codec, &frame, &few_steps, &trial->error);
    bool fits = judge_call(trial, value_check_within(trial->codec, &frame, &steps, &trial->error), false);
    if (steps == 0) return;
    ASSERT(fits_briefly ? fits : !fits || few_steps == 0);
    expect_example(trial);
    expect_round_trips(trial, encode_and_decode(trial, data, false));
    struct slice name = value_type_name(trial->codec, &frame, &steps, &trial->error);
    if (type == SCHEMA_PROTOBUF) trial->message = name;
    struct slice json = decode_copy(trial, &frame, fits && type != SCHEMA_AVRO); /* a decimal may be text */
    ASSERT(fits || !json.p || type == SCHEMA_JSON);
    expect_round_trips(trial, json);
}

void value_rules_check(enum schema_type type, struct slice input)
{
    struct value_trial trial = {0};
    struct slice text, error;
    if (!str_split(&input, '\f', &text) || !input.p) return;
    arena_init(&trial.arena, SIZE_MAX);
    struct schema *schema = schema_parse(&(struct schema_source){.type = type, .text = text, .is_new = true}, &trial.arena, &error);
    trial.codec = schema ? value_codec_create(schema) : NULL;
    if (schema) try_value(&trial, type, input);
    value_codec_destroy(trial.codec);
    schema_destroy(schema);
    arena_deinit(&trial.arena);
}
