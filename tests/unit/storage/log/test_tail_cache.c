/* broker/storage/log/tail_cache: the limit counts all memory that the cache keeps alive. */
#include "broker/storage/log/tail_cache.h"
#include "tests/support/suite.h"

#define BUFFER_BYTES 10000

static void push_two_batches(struct tail *tail, int64_t offset)
{
    struct buf *buf = buf_create(BUFFER_BYTES);
    buf->size = BUFFER_BYTES;
    tail_push(tail, buf, 0, 100, offset, offset + 1, 0, 100 * offset);
    tail_push(tail, buf, 100, 100, offset + 1, offset + 2, 0, 100 * (offset + 1));
    buf_unref(buf);
}

START_TEST(a_shared_buffer_counts_until_its_last_batch_is_dropped)
{
    struct tail_cache cache;
    struct tail tail;
    tail_cache_init(&cache, BUFFER_BYTES * 3 / 2);
    tail_init(&tail, &cache);
    push_two_batches(&tail, 0);
    ck_assert_ptr_nonnull(tail_find(&tail, 0));
    push_two_batches(&tail, 2);
    ck_assert_ptr_null(tail_find(&tail, 1));
    ck_assert_ptr_nonnull(tail_find(&tail, 2));
    tail_deinit(&tail);
    tail_cache_deinit(&cache);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_shared_buffer_counts_until_its_last_batch_is_dropped),
    };
    return check_main("tail_cache", tests, COUNT_OF(tests), NULL, NULL);
}
