/* Two replica managers in one process, each on a loop and a thread of its own, divide the partitions of a node. */
#include "broker/cluster/controller_channel.h"
#include "broker/replication/replica_manager.h"
#include "common/io/io.h"
#include "proto/records/record_batch.h"
#include "tests/support/suite.h"
#include "tests/unit/controller/control/metadata_fixture.h"

#include <ftw.h>
#include <stdlib.h>

#define SHARES     2
#define PARTITIONS 16
#define RECORDS    3

/* What one manager answered for one partition. */
struct asked {
    struct replica_produce produce;
    struct produce_partition part;
    struct replica_fetch fetch;
    struct fetch_position position;
    struct share *share;
    bool is_here;
    enum kafka_error fetch_error;
    int64_t high_watermark, bytes;
};
struct share {
    uint32_t index;
    struct logger logger;
    struct io *io;
    struct env *env;
    struct meta meta; /* each loop has an image of its own, of the same metadata */
    char directory[128];
    struct replica_manager *manager;
    struct controller_channel *channel;
    struct env_message begin;
    struct asked asked[PARTITIONS];
    size_t pending;
    bool is_clean;
};

/* ---- on the loop of the share ---- */

static void on_stopped(void *user, bool is_clean)
{
    struct share *share = user;
    share->is_clean = is_clean;
    io_stop(share->io);
}

static void end_one(struct share *share)
{
    if (--share->pending == 0) replica_manager_stop(share->manager, on_stopped, share);
}

static void on_fetched(struct replica_fetch *request, int64_t)
{
    struct asked *asked = request->user;
    asked->fetch_error = request->results[0].error;
    asked->high_watermark = request->results[0].high_watermark;
    asked->bytes = request->results[0].bytes;
    replica_manager_release_fetch(request);
    end_one(asked->share);
}

static void on_produced(struct replica_produce *request, int64_t)
{
    struct asked *asked = request->user;
    asked->position = (struct fetch_position){.target = {asked->part.topic_id, asked->part.partition},
                                              .current_leader_epoch = -1,
                                              .last_fetched_epoch = -1,
                                              .log_start = -1,
                                              .bytes_max = 1 << 20};
    asked->fetch = (struct replica_fetch){.replica_id = -1,
                                          .replica_epoch = -1,
                                          .max_wait_ms = 100,
                                          .min_bytes = 1,
                                          .max_bytes = 1 << 20,
                                          .session_epoch = FETCH_EPOCH_FINAL,
                                          .partitions = &asked->position,
                                          .partition_count = 1,
                                          .done = on_fetched,
                                          .user = asked};
    replica_manager_fetch(asked->share->manager, &asked->fetch);
}

static struct buf *make_batch(void)
{
    struct record_batch_spec spec;
    struct record_batch_builder builder;
    record_batch_spec_init(&spec);
    record_batch_builder_init(&builder, &spec);
    for (int i = 0; i < RECORDS; i++)
        record_batch_builder_add(&builder, 1700000000000, SLICE_LITERAL("key"), SLICE_LITERAL("value"), NULL, 0);
    return record_batch_builder_finish(&builder);
}

static void ask(struct share *share, struct uuid topic_id, int32_t partition)
{
    struct asked *asked = &share->asked[partition];
    struct replica_info info;
    struct buf *batch = make_batch();
    asked->share = share;
    asked->is_here = replica_manager_info(share->manager, topic_id, partition, &info);
    asked->part = (struct produce_partition){.topic_id = topic_id, .partition = partition, .records = buf_slice(batch)};
    asked->produce = (struct replica_produce){.buf = batch,
                                              .acks = -1,
                                              .api_version = 9,
                                              .timeout_ms = 30000,
                                              .partitions = &asked->part,
                                              .partition_count = 1,
                                              .done = on_produced,
                                              .user = asked};
    replica_manager_produce(share->manager, &asked->produce);
    buf_unref(batch);
}

/* Both managers are asked for all partitions. */
static void begin(struct env_message *message, int64_t)
{
    struct share *share = CONTAINER_OF(message, struct share, begin);
    struct uuid topic_id = image_topic_by_name(&share->meta.image, SLICE_LITERAL("t"))->id;
    replica_manager_start(share->manager, 1);
    share->pending = PARTITIONS;
    for (int32_t i = 0; i < PARTITIONS; i++) ask(share, topic_id, i);
}

/* ---- the test's thread ---- */

static enum err create_manager(struct share *share, const char *directory, struct replica_manager **manager, char *reason)
{
    struct replica_manager_options options = replica_manager_options_default;
    options.node_id = 0;
    options.share = (struct replica_share){share->index, SHARES};
    options.log_dirs = &directory;
    options.log_dir_count = 1;
    options.reserved_bytes = 0;
    options.topic_defaults = topic_settings_default;
    return replica_manager_create(share->env, &options, &share->meta.image, manager, reason);
}

static void open_share(struct share *share, uint32_t index)
{
    const char *base = getenv("TMPDIR");
    memset(share, 0, sizeof *share); /* a literal would be too large for the stack */
    share->index = index;
    share->logger = io_stderr_logger(LOG_ERROR);
    share->begin.deliver = begin;
    share->io = io_create(&share->logger);
    share->env = io_env(share->io);
    (void)snprintf(share->directory, sizeof share->directory, "%s/skiff-test-share-XXXXXX", base ? base : "/tmp");
    ck_assert_ptr_nonnull(mkdtemp(share->directory));
    meta_init(&share->meta, 1);
    meta_start_brokers(&share->meta, 1);
    ck_assert_int_eq(meta_create_topic(&share->meta, "t", PARTITIONS, 1, 1), KAFKA_NONE);
    char reason[REPLICA_REASON_MAX] = "";
    enum err err = create_manager(share, share->directory, &share->manager, reason);
    ck_assert_msg(err == ERR_OK, "%s", reason);
    struct controller_channel_listener listener = {"PLAINTEXT", "127.0.0.1", 9092, 0};
    struct controller_channel_options link = {.incarnation = meta_uuid(1),
                                              .listeners = &listener,
                                              .listener_count = 1,
                                              .heartbeat_interval_ms = 2000,
                                              .request_timeout_ms = 30000};
    const struct controller_channel_disks disks = replica_manager_disks(share->manager);
    share->channel = controller_channel_create(share->env, &link, &disks, &share->meta.image);
    replica_manager_set_channel(share->manager, share->channel);
}

static int remove_entry(const char *path, const struct stat *, int, struct FTW *) { return remove(path); }

static void close_share(struct share *share)
{
    controller_channel_destroy(share->channel);
    replica_manager_destroy(share->manager);
    io_destroy(share->io);
    meta_deinit(&share->meta);
    (void)nftw(share->directory, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

START_TEST(each_partition_lives_in_exactly_one_of_two_managers)
{
    static struct share shares[SHARES];
    size_t counts[SHARES] = {0};
    for (uint32_t i = 0; i < SHARES; i++) open_share(&shares[i], i);
    for (uint32_t i = 0; i < SHARES; i++) {
        env_post(shares[i].env, &shares[i].begin);
        io_start_thread(shares[i].io, i ? "share-1" : "share-0");
    }
    for (uint32_t i = 0; i < SHARES; i++) io_join_thread(shares[i].io);
    for (int32_t p = 0; p < PARTITIONS; p++) {
        uint32_t owner = replica_share_of(shares[0].asked[p].part.topic_id, p, SHARES);
        const struct asked *here = &shares[owner].asked[p], *elsewhere = &shares[1 - owner].asked[p];
        counts[owner]++;
        ck_assert(uuid_equal(here->part.topic_id, elsewhere->part.topic_id));
        ck_assert(here->is_here && !elsewhere->is_here);
        ck_assert_int_eq(here->part.error, KAFKA_NONE);
        ck_assert_int_eq(here->fetch_error, KAFKA_NONE);
        ck_assert_int_eq(here->high_watermark, RECORDS);
        ck_assert_int_gt(here->bytes, 0);
        ck_assert_int_eq(elsewhere->part.error, KAFKA_NOT_LEADER_OR_FOLLOWER);
        ck_assert_int_eq(elsewhere->fetch_error, KAFKA_NOT_LEADER_OR_FOLLOWER);
    }
    for (uint32_t i = 0; i < SHARES; i++) {
        ck_assert_uint_gt(counts[i], 0);
        ck_assert(shares[i].is_clean);
        close_share(&shares[i]);
    }
}
END_TEST

START_TEST(two_managers_do_not_share_a_folder)
{
    static struct share share;
    struct replica_manager *manager = NULL;
    char reason[REPLICA_REASON_MAX] = "";
    open_share(&share, 1);
    ck_assert_int_eq(create_manager(&share, share.directory, &manager, reason), ERR_IN_USE);
    ck_assert_ptr_null(manager);
    ck_assert_ptr_nonnull(strstr(reason, share.directory));
    close_share(&share);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(each_partition_lives_in_exactly_one_of_two_managers),
        TEST(two_managers_do_not_share_a_folder),
    };
    return check_main("replica_share", tests, COUNT_OF(tests), NULL, NULL);
}
