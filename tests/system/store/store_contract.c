/* What common/store.h promises, for any store. STORE_URL names it, and each test works below a prefix of its own. */
#include "common/str.h"
#include "tests/support/suite.h"
#include "tests/system/store/store_rig.h"

#include <glob.h>
#include <unistd.h>

#define LARGE_BYTES ((size_t)9 << 20 | 12345)

static struct rig rig;
static char own_prefix[32];

static void setup(void)
{
    char reason[STORE_REASON_MAX] = "";
    struct store_options options = {.url = getenv("STORE_URL"), .awaited_max = 4, .background_max = 4};
    ck_assert_msg(rig_open(&rig, &options, reason), "%s", reason);
    (void)snprintf(own_prefix, sizeof own_prefix, "t%016llx/", (unsigned long long)env_random64(rig.env));
}

static bool has_store_thread(void)
{
    glob_t names;
    bool has = false;
    ck_assert_int_eq(glob("/proc/self/task/*/comm", 0, NULL, &names), 0);
    for (size_t i = 0; i < names.gl_pathc; i++) {
        char name[16] = "";
        FILE *file = fopen(names.gl_pathv[i], "r");
        has |= file && fgets(name, sizeof name, file) && (strcmp(name, "store-read\n") == 0 || strcmp(name, "store-copy\n") == 0);
        if (file) (void)fclose(file);
    }
    globfree(&names);
    return has;
}

/* The threads of a closed store end by themselves. The loop is destroyed after that, because the thread sanitizer does not see libuv close
 * its descriptors, and would report a thread that gets one of their numbers. */
static void teardown(void)
{
    store_close(rig.store);
    while (has_store_thread()) usleep(1000);
    io_destroy(rig.io);
}

/* Lives until the next call. */
static const char *own(const char *name)
{
    static char key[STORE_KEY_MAX];
    (void)snprintf(key, sizeof key, "%s%s", own_prefix, name);
    return key;
}

static void expect_get(const char *name, struct store_call call, struct slice expected)
{
    struct rig_call get;
    call.verb = STORE_GET;
    ck_assert_msg(rig_run(&rig, &get, own(name), call) == ERR_OK, "%s", get.call.reason);
    ck_assert(slice_equal(buf_slice(get.call.bytes), expected));
    ck_assert_uint_eq(get.call.crc, crc32c(expected));
    buf_unref(get.call.bytes);
}

static void expect_object(const char *name, const char *text)
{
    expect_get(name, (struct store_call){.is_whole = true, .size = INT64_MAX}, slice_str(text));
}

/* `expected` has the names without the test's prefix, each with a blank behind it. */
static void expect_list(const char *prefix, const char *after, const char *expected)
{
    struct store_call call = {.verb = STORE_LIST};
    struct rig_call list;
    char names[1024] = "";
    if (after) (void)snprintf(call.after, sizeof call.after, "%s", own(after));
    ck_assert_msg(rig_run(&rig, &list, own(prefix), call) == ERR_OK, "%s", list.call.reason);
    size_t skip = strlen(own_prefix), size = 0;
    for (struct slice rest = buf_slice(list.call.bytes), key; str_split(&rest, '\n', &key) && !slice_is_null(rest);)
        size += (size_t)snprintf(names + size, sizeof names - size, "%.*s ", (int)(key.n - skip), (const char *)key.p + skip);
    ck_assert_str_eq(names, expected);
    ck_assert(!list.call.has_more);
    buf_unref(list.call.bytes);
}

static struct buf *make_large(void)
{
    struct buf *bytes = buf_create(LARGE_BYTES);
    for (; bytes->size < LARGE_BYTES; bytes->size++) bytes->data[bytes->size] = (uint8_t)(bytes->size * 31 + (bytes->size >> 11));
    return bytes;
}

static struct env_file *make_file(struct slice bytes)
{
    char path[] = "/tmp/skiff-test-store-XXXXXX";
    struct env_file *file = NULL;
    close(mkstemp(path));
    ck_assert_int_eq(env_open(rig.env, path, ENV_OPEN_READ | ENV_OPEN_WRITE, &file), ERR_OK);
    ck_assert_int_eq(unlink(path), 0);
    ck_assert_int_eq(env_pwritev(rig.env, file, &bytes, 1, 0), ERR_OK);
    return file;
}

START_TEST(an_object_is_stored_replaced_and_deleted)
{
    ck_assert_int_eq(rig_try(&rig, STORE_GET, own("a/b")), ERR_NOT_FOUND);
    ck_assert_int_eq(rig_put(&rig, own("a/b"), "the first"), ERR_OK);
    expect_object("a/b", "the first");
    ck_assert_int_eq(rig_try(&rig, STORE_GET, own("a")), ERR_NOT_FOUND);
    ck_assert_int_eq(rig_try(&rig, STORE_GET, own("a/b/c")), ERR_NOT_FOUND);
    ck_assert_int_eq(rig_put(&rig, own("a/b"), "second"), ERR_OK);
    expect_object("a/b", "second");
    ck_assert_int_eq(rig_put(&rig, own("a/b"), ""), ERR_OK);
    expect_object("a/b", "");
    for (int i = 0; i < 2; i++) ck_assert_int_eq(rig_try(&rig, STORE_DELETE, own("a/b")), ERR_OK);
    ck_assert_int_eq(rig_try(&rig, STORE_GET, own("a/b")), ERR_NOT_FOUND);
}
END_TEST

START_TEST(a_get_gives_exactly_its_range_or_fails)
{
    static const struct {
        struct store_call call;
        enum err err;
    } REFUSED[] = {
        {{.position = 8, .size = 3}, ERR_CORRUPT},  {{.position = 10, .size = 1}, ERR_CORRUPT},
        {{.position = 11, .size = 0}, ERR_CORRUPT}, {{.position = 0, .size = INT64_C(1) << 50}, ERR_CORRUPT},
        {{.is_whole = true, .size = 9}, ERR_LIMIT}, {{.position = -1, .size = 1}, ERR_INVALID},
        {{.position = 1, .size = -1}, ERR_INVALID}, {{.position = 1, .size = INT64_MAX}, ERR_INVALID},
    };
    ck_assert_int_eq(rig_put(&rig, own("k"), "0123456789"), ERR_OK);
    for (size_t position = 0; position <= 10; position += 5)
        for (size_t size = 0; position + size <= 10; size++)
            expect_get("k", (struct store_call){.position = (int64_t)position, .size = (int64_t)size},
                       slice_make(&"0123456789"[position], size));
    expect_get("k", (struct store_call){.is_whole = true, .size = 10}, SLICE_LITERAL("0123456789"));
    for (size_t i = 0; i < COUNT_OF(REFUSED); i++) {
        struct rig_call get;
        struct store_call call = REFUSED[i].call;
        call.verb = STORE_GET;
        call.bytes = buf_create(4);
        ck_assert_msg(rig_run(&rig, &get, own("k"), call) == REFUSED[i].err, "%zu: %s", i, get.call.reason);
    }
}
END_TEST

START_TEST(a_range_may_begin_and_end_anywhere_in_a_block)
{
    static const size_t BORDERS[] = {0, 1, 4095, 4096, 4097, (1 << 20) - 1, 1 << 20, (1 << 20) + 4097, LARGE_BYTES - 1, LARGE_BYTES};
    struct buf *bytes = make_large();
    struct store_call call = {.verb = STORE_PUT, .body = env_piece_buf(bytes), .crc = crc32c(buf_slice(bytes))};
    struct rig_call put;
    ck_assert_int_eq(rig_run(&rig, &put, own("k"), call), ERR_OK);
    for (size_t i = 0; i < COUNT_OF(BORDERS); i++)
        for (size_t j = i + 1; j < COUNT_OF(BORDERS); j++) {
            struct slice range = slice_make(bytes->data + BORDERS[i], BORDERS[j] - BORDERS[i]);
            expect_get("k", (struct store_call){.position = (int64_t)BORDERS[i], .size = (int64_t)range.n}, range);
        }
    buf_unref(bytes);
}
END_TEST

START_TEST(a_get_uses_the_buffer_of_the_caller_if_it_fits)
{
    struct rig_call get;
    struct buf *offered = buf_copy(SLICE_LITERAL("used"));
    ck_assert_int_eq(rig_put(&rig, own("k"), "0123456789"), ERR_OK);
    ck_assert_int_eq(rig_run(&rig, &get, own("k"), (struct store_call){.verb = STORE_GET, .position = 2, .size = 3, .bytes = offered}),
                     ERR_OK);
    ck_assert_ptr_eq(get.call.bytes, offered);
    ck_assert(slice_equal_str(buf_slice(offered), "234"));
    expect_get("k", (struct store_call){.size = 9, .bytes = offered}, SLICE_LITERAL("012345678"));
}
END_TEST

/* 0: from a file; 1: from a buffer. */
START_TEST(a_large_range_is_stored_only_with_its_checksum)
{
    struct buf *bytes = make_large();
    struct env_file *file = make_file(buf_slice(bytes));
    struct slice part = slice_make(bytes->data + 1000, LARGE_BYTES - 2000);
    struct store_call call = {.verb = STORE_PUT, .body = {.position = 1000, .length = (int64_t)part.n}, .crc = crc32c(part) ^ 1};
    struct rig_call put;
    if (_i == 0) call.body.file = file;
    if (_i == 1) call.body.buf = bytes;
    ck_assert_int_eq(rig_put(&rig, own("k"), "old"), ERR_OK);
    ck_assert_int_eq(rig_run(&rig, &put, own("k"), call), ERR_CORRUPT);
    expect_object("k", "old");
    call.crc ^= 1;
    rig_begin(&rig, &put, own("k"), call);
    env_file_unref(file);
    ck_assert_msg(rig_await(&put) == ERR_OK, "%s", put.call.reason);
    expect_get("k", (struct store_call){.is_whole = true, .size = INT32_MAX}, part);
    expect_get("k", (struct store_call){.position = 77, .size = 5 << 20}, slice_make(part.p + 77, 5 << 20));
    ck_assert_int_eq(rig_try(&rig, STORE_DELETE, own("k")), ERR_OK);
    buf_unref(bytes);
}
END_TEST

START_TEST(a_file_that_ends_early_is_not_stored)
{
    struct rig_call put;
    struct env_file *file = make_file(SLICE_LITERAL("short"));
    struct store_call call = {.verb = STORE_PUT, .body = env_piece_file(file, 0, 6), .crc = crc32c(SLICE_LITERAL("short"))};
    ck_assert_int_eq(rig_run(&rig, &put, own("k"), call), ERR_CORRUPT);
    expect_list("", NULL, "");
    env_file_unref(file);
}
END_TEST

START_TEST(keys_are_listed_in_byte_order)
{
    static const char *const NAMES[] = {"b", "a/z", "a0", "a.x", "a/b/c", "a-1/x", "B", "a/b.c", "_"};
    expect_list("", NULL, "");
    for (size_t i = 0; i < COUNT_OF(NAMES); i++) ck_assert_int_eq(rig_put(&rig, own(NAMES[i]), "x"), ERR_OK);
    expect_list("", NULL, "B _ a-1/x a.x a/b.c a/b/c a/z a0 b ");
    expect_list("a/", NULL, "a/b.c a/b/c a/z ");
    expect_list("b/", NULL, "");
    expect_list("", "a/b.c", "a/b/c a/z a0 b ");
    expect_list("", "a/b/", "a/b/c a/z a0 b ");
    expect_list("", "a/c", "a/z a0 b ");
    expect_list("a/", "B", "a/b.c a/b/c a/z ");
    expect_list("", "b", "");
    ck_assert_int_eq(rig_try(&rig, STORE_LIST, ""), ERR_OK);
}
END_TEST

START_TEST(a_key_cannot_leave_the_store)
{
    static const char *const KEYS[] = {"", "/a", "../a", "a/../b", "a/./b", "a//b", "a b", "a?b", "a%2Fb", "a\nb", "a/"};
    for (size_t i = 0; i < COUNT_OF(KEYS); i++) {
        ck_assert_int_eq(rig_put(&rig, KEYS[i], "x"), ERR_INVALID);
        ck_assert_int_eq(rig_try(&rig, STORE_GET, KEYS[i]), ERR_INVALID);
        ck_assert_int_eq(rig_try(&rig, STORE_DELETE, KEYS[i]), ERR_INVALID);
    }
    ck_assert_int_eq(rig_try(&rig, STORE_LIST, "a"), ERR_INVALID);
    ck_assert_int_eq(rig_try(&rig, STORE_LIST, "../"), ERR_INVALID);
}
END_TEST

/* In a directory, each DELETE tries to remove the directories that the next PUTs need. */
START_TEST(many_calls_wait_their_turn)
{
    enum { CALLS = 40 };
    static struct rig_call calls[CALLS];
    char name[32];
    for (int i = 0; i < CALLS; i++) {
        (void)snprintf(name, sizeof name, "x/y/%d/%d", i / 4, i);
        if (i % 4 == 3)
            rig_begin_put(&rig, &calls[i], own(name), slice_str(name));
        else
            rig_begin(&rig, &calls[i], own(name), (struct store_call){.verb = STORE_DELETE, .is_awaited = i % 4 == 0});
    }
    for (int i = 0; i < CALLS; i++) ck_assert_msg(rig_await(&calls[i]) == ERR_OK, "%s", calls[i].call.reason);
    for (int i = 3; i < CALLS; i += 4) {
        (void)snprintf(name, sizeof name, "x/y/%d/%d", i / 4, i);
        expect_object(name, name);
    }
}
END_TEST

/* The calls are cancelled while they wait, run, or are on their way back. */
START_TEST(a_cancelled_call_is_never_answered)
{
    enum { CALLS = 30 };
    static struct rig_call calls[CALLS];
    ck_assert_int_eq(rig_put(&rig, own("k"), "value"), ERR_OK);
    for (int i = 0; i < CALLS; i++)
        rig_begin(&rig, &calls[i], own("k"), (struct store_call){.verb = STORE_GET, .size = 5, .bytes = buf_create(5)});
    ck_assert_int_eq(rig_await(&calls[0]), ERR_OK);
    for (int i = 0; i < CALLS; i++) {
        store_cancel(rig.store, &calls[i].call);
        buf_unref(calls[i].call.bytes);
        calls[i].answers = 0;
    }
    expect_object("k", "value");
    for (int i = 0; i < CALLS; i++) ck_assert(calls[i].answers == 0 && !calls[i].call.internal);
}
END_TEST

static enum err put_on_condition(const char *text, struct store_call call)
{
    struct rig_call put;
    struct buf *body = buf_copy(slice_str(text));
    call.verb = STORE_PUT;
    call.body = env_piece_buf(body);
    call.crc = crc32c(buf_slice(body));
    enum err err = rig_run(&rig, &put, own("k"), call);
    buf_unref(body);
    return err;
}

START_TEST(a_conditional_put_replaces_only_what_was_read)
{
    struct rig_call get;
    struct store_call absent = {.condition = STORE_IF_ABSENT}, unchanged = {.condition = STORE_IF_UNCHANGED};
    ck_assert_int_eq(put_on_condition("first", absent), ERR_OK);
    ck_assert_int_eq(put_on_condition("other", absent), ERR_STALE);
    ck_assert_int_eq(rig_run(&rig, &get, own("k"), (struct store_call){.verb = STORE_GET, .is_whole = true, .size = 9}), ERR_OK);
    buf_unref(get.call.bytes);
    memcpy(unchanged.version, get.call.version, sizeof unchanged.version);
    ck_assert_int_eq(put_on_condition("second", unchanged), ERR_OK);
    ck_assert_int_eq(put_on_condition("other", unchanged), ERR_STALE);
    expect_object("k", "second");
}
END_TEST

START_TEST(a_loop_that_ends_drops_its_calls)
{
    struct rig_call calls[8];
    /* Loads the libraries. The thread sanitizer does not see the lock that orders their loading and the exit. */
    ck_assert_int_eq(rig_put(&rig, own("k"), "x"), ERR_OK);
    for (size_t i = 0; i < COUNT_OF(calls); i++) rig_begin_put(&rig, &calls[i], own("k"), SLICE_LITERAL("x"));
    io_drop_operations(rig.io);
    for (size_t i = 0; i < COUNT_OF(calls); i++) ck_assert(calls[i].answers == 0 && !calls[i].call.internal);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(an_object_is_stored_replaced_and_deleted),
        TEST(a_conditional_put_replaces_only_what_was_read),
        TEST(a_get_gives_exactly_its_range_or_fails),
        TEST(a_range_may_begin_and_end_anywhere_in_a_block),
        TEST(a_get_uses_the_buffer_of_the_caller_if_it_fits),
        TEST_LOOP(a_large_range_is_stored_only_with_its_checksum, 0, 2),
        TEST(a_file_that_ends_early_is_not_stored),
        TEST(keys_are_listed_in_byte_order),
        TEST(a_key_cannot_leave_the_store),
        TEST(many_calls_wait_their_turn),
        TEST(a_cancelled_call_is_never_answered),
        TEST(a_loop_that_ends_drops_its_calls),
    };
    return check_main("store contract", tests, COUNT_OF(tests), setup, teardown);
}
