/* How `skiff link verify` judges a tombstone that only one side has. The test answers the fetches, one batch at a time.
 *
 * A log is a text with one character for each offset. A small letter is a value of that key, and a capital is its tombstone. A dot is a
 * record that compaction has removed. */
#include "broker/cli/link/link_run_internal.h"
#include "proto/records/record_batch.h"
#include "tests/support/suite.h"

#include <ctype.h>

struct played_log {
    const char *records;
    const char *compacted; /* optional: what is left after the first fetch */
};

static struct link_run run;
static struct played_log copy, source;
static struct buf *fetched;

static struct buf *batch_of_letter(int64_t offset, char letter)
{
    struct record_batch_spec spec;
    struct record_batch_builder builder;
    uint8_t key = (uint8_t)tolower(letter);
    record_batch_spec_init(&spec);
    spec.base_offset = offset;
    record_batch_builder_init(&builder, &spec);
    record_batch_builder_add(&builder, 1000, slice_make(&key, 1), isupper(letter) ? SLICE_NULL : SLICE_LITERAL("value"), NULL, 0);
    return record_batch_builder_finish(&builder);
}

__typeof__(link_cluster_fetch) __wrap_link_cluster_fetch;
const struct fetch_response_partitions *__wrap_link_cluster_fetch(struct link_cluster *cluster, struct log_place place, int32_t, bool)
{
    static struct fetch_response_partitions answer;
    struct played_log *log = cluster == &run.own ? &copy : &source;
    while (log->records[place.offset] == '.') place.offset++;
    buf_unref(fetched);
    fetched = batch_of_letter(place.offset, log->records[place.offset]);
    answer = (struct fetch_response_partitions){.records = buf_slice(fetched), .high_watermark = (int64_t)strlen(log->records)};
    if (log->compacted) log->records = log->compacted;
    return &answer;
}

static void expect_difference(struct played_log ours, struct played_log theirs, const char *expected)
{
    const char *difference = NULL;
    copy = ours;
    source = theirs;
    run.client = run.own.client = run.source.client = client_create_unconnected(1000);
    run.arena = client_arena(run.client);
    const Skiff__LinkProgress *row = &(Skiff__LinkProgress){.log_start = 0};
    struct compared_log log = {&(struct linked_view){.name = "keys", .rows = &row}, .end = (int64_t)strlen(ours.records)};
    ck_assert(link_compare(&run, &log, false, &difference));
    ck_assert_pstr_eq(difference, expected);
    client_destroy(run.client);
    buf_unref(fetched);
    fetched = NULL;
}

/* One side gives the old value, and then removes it and its tombstone. That is the copy, or in the second case the source. */
START_TEST(compaction_during_the_comparison_is_no_difference)
{
    const struct played_log logs[] = {{.records = "aAb", .compacted = "..b"}, {.records = ".Ab"}};
    expect_difference(logs[_i], logs[1 - _i], NULL);
}
END_TEST

/* In the second case the source still has the old value, too. */
START_TEST(a_key_that_only_the_source_deletes_is_a_difference)
{
    const struct played_log ours = {.records = "a.b"}, theirs = {.records = _i ? "aAb" : ".Ab"};
    expect_difference(ours, theirs, "only the source deletes a key at offset 1");
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(compaction_during_the_comparison_is_no_difference, 0, 2),
        TEST_LOOP(a_key_that_only_the_source_deletes_is_a_difference, 0, 2),
    };
    return check_main("link_compare", tests, COUNT_OF(tests), NULL, NULL);
}
