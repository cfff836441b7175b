#include "broker/cli/link/batch_reader_internal.h"

#define READ_BYTES (1 << 20)
#define READ_TRIES 3

void batch_reader_deinit(struct batch_reader *reader) { buf_unref(reader->bytes); }

static bool fetch_more_batches(struct batch_reader *reader)
{
    struct client *client = reader->cluster->client;
    struct arena_mark mark = arena_mark(client_arena(client));
    int32_t bytes_max = reader->end - reader->place.offset > 1 ? READ_BYTES : 1;
    const struct fetch_response_partitions *fetched = link_cluster_fetch(reader->cluster, reader->place, bytes_max, false);
    if (fetched) {
        buf_unref(reader->bytes);
        reader->bytes = buf_copy(fetched->records);
        reader->rest = buf_slice(reader->bytes);
        reader->high_watermark = fetched->high_watermark;
        client_complain(client, "%s-%d has no readable batch at offset %lld", reader->place.topic, reader->place.partition,
                        (long long)reader->place.offset);
    }
    arena_rewind(client_arena(client), mark);
    return fetched != NULL;
}

/* Returns whether the log now starts above the reader's offset. */
static bool find_new_log_start(struct batch_reader *reader)
{
    struct arena *arena = client_arena(reader->cluster->client);
    struct arena_mark mark = arena_mark(arena);
    struct topic_offsets starts = {.name = reader->place.topic};
    bool is_overtaken = link_cluster_offsets(reader->cluster, &starts, 1, OFFSETS_EARLIEST) && reader->place.partition < starts.count &&
                        starts.of[reader->place.partition] > reader->place.offset;
    if (is_overtaken) reader->new_start = starts.of[reader->place.partition];
    arena_rewind(arena, mark);
    return is_overtaken;
}

bool batch_reader_next(struct batch_reader *reader)
{
    for (int tries = 0; reader->place.offset < reader->end && (!reader->bytes || reader->place.offset < reader->high_watermark);) {
        if (record_batch_parse(reader->rest, &reader->batch) == ERR_OK) {
            reader->rest = slice_make(reader->rest.p + reader->batch.bytes.n, reader->rest.n - reader->batch.bytes.n);
            if (record_batch_next_offset(&reader->batch) <= reader->place.offset) continue;
            reader->place.offset = record_batch_next_offset(&reader->batch);
            return reader->batch.base_offset < reader->end;
        }
        if (tries > 0 && tries < READ_TRIES && find_new_log_start(reader)) {
            reader->place.offset = reader->new_start;
            reader->has_failed = !reader->skips_deleted;
            tries = 0;
        } else {
            reader->has_failed = tries++ == READ_TRIES || (!fetch_more_batches(reader) && !link_cluster_load(reader->cluster));
        }
        if (reader->has_failed) break;
    }
    return false;
}
