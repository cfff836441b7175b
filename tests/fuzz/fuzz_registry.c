/* The schema registry's requests and records. Each line of the input is "METHOD TARGET BODY", or "RECORD KEY VALUE" for a record of another
 * writer. A refusal is JSON and changes nothing. The registry reads each of its own records, and no id changes its schema (REG-ID). */
#include "broker/registry/core/records.h"
#include "broker/registry/core/registry.h"
#include "common/assert.h"
#include "common/str.h"
#include "tests/fuzz/fuzz.h"

#define LINES_MAX 64

static void apply_fuzzed_batch(struct catalog *catalog, struct buf *bytes)
{
    struct record_batch batch;
    record_batch_stamp(bytes->data, catalog->next_offset, 0);
    ASSERT(record_batch_parse(buf_slice(bytes), &batch) == ERR_OK && catalog_apply(catalog, &batch) == ERR_OK);
}

static void apply_fuzzed_record(struct catalog *catalog, struct slice key, struct slice value)
{
    struct record_batch_spec spec;
    struct record_batch_builder builder;
    record_batch_spec_init(&spec);
    record_batch_builder_init(&builder, &spec);
    record_batch_builder_add(&builder, 0, key, value, NULL, 0);
    struct buf *bytes = record_batch_builder_finish(&builder);
    apply_fuzzed_batch(catalog, bytes);
    buf_unref(bytes);
}

static void serve_fuzzed_request(struct catalog *catalog, const struct registry_request *request)
{
    struct registry_answer answer;
    uint64_t skipped_before = catalog->skipped_count;
    registry_serve(catalog, request, &answer);
    if (answer.status != 200 && answer.status != REGISTRY_NO_CONTENT) {
        json_t *error = doc_parse_object(writer_slice(&answer.body));
        ASSERT(answer.status >= 400 && answer.status < 500 && doc_text(error, "message") && !answer.batch);
        doc_unref(error);
    }
    if (answer.batch) apply_fuzzed_batch(catalog, answer.batch);
    ASSERT(catalog->skipped_count == skipped_before);
    registry_answer_deinit(&answer);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct catalog catalog;
    struct arena arena;
    struct slice rest = slice_make(data, size), line, method, target;
    ASSERT(jansson());
    catalog_init(&catalog, 1);
    arena_init(&arena, SIZE_MAX);
    for (int i = 0; i < LINES_MAX && str_split(&rest, '\n', &line); i++) {
        if (!str_split(&line, ' ', &method) || !str_split(&line, ' ', &target)) continue;
        if (slice_equal_str(method, "RECORD"))
            apply_fuzzed_record(&catalog, target, line);
        else
            serve_fuzzed_request(&catalog,
                                 &(struct registry_request){.method = (const char *)arena_printf(&arena, "%.*s", SLICE_ARG(method)).p,
                                                            .target = (const char *)arena_printf(&arena, "%.*s", SLICE_ARG(target)).p,
                                                            .body = line,
                                                            .takes_new_members = i % 2,
                                                            .cluster_id = "cluster",
                                                            .catalog_bytes_max = SIZE_MAX});
    }
    arena_deinit(&arena);
    catalog_deinit(&catalog);
    return 0;
}
