/* The cache of freed blocks. These tests switch it on in every build, so that sanitizers check the cache itself. */
#include "common/mem_cache.h"
#include "tests/support/suite.h"

#include <malloc.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

static void switch_on(void) { mem_cache_switch(true); }
static void switch_off(void) { mem_cache_switch(false); }

START_TEST(a_block_of_each_size_comes_back_zeroed)
{
    static const uint8_t zeros[MEM_SMALL_MAX];
    for (size_t size = 0; size <= MEM_SMALL_MAX; size++) {
        mem_free(memset(mem_alloc(size), 0xff, size));
        void *again = mem_alloc(size);
        ck_assert_uint_ge(malloc_usable_size(again), size);
        ck_assert_mem_eq(again, zeros, size);
        mem_free(again);
    }
    ck_assert_uint_lt(mem_cache.room, MEM_CACHE_BYTES);
}
END_TEST

START_TEST(a_resized_block_serves_only_sizes_that_fit)
{
    for (size_t size = 0; size <= 2 * (size_t)MEM_SMALL_MAX; size++) mem_free(mem_realloc(mem_alloc(4096), size, 1));
    for (size_t size_class = 0; size_class < MEM_CLASS_COUNT; size_class++)
        for (struct mem_cached_block *block = mem_cache.first[size_class]; block; block = mem_cache_next(block))
            ck_assert_uint_ge(malloc_usable_size(block), MEM_CLASS_BYTES(size_class));
}
END_TEST

START_TEST(it_fills_up_to_its_limit_and_is_given_back)
{
    enum { SIZE = 512 };
    static void *blocks[2 * MEM_CACHE_BYTES / SIZE];
    for (size_t i = 0; i < COUNT_OF(blocks); i++) blocks[i] = mem_alloc(SIZE);
    for (size_t i = 0; i < COUNT_OF(blocks); i++) mem_free(blocks[i]);
    ck_assert_uint_lt(mem_cache.room, MEM_SMALL_MAX);
    void *newest = mem_cache.first[MEM_CLASS_OF(SIZE)];
    ck_assert_ptr_eq(mem_alloc(SIZE), newest);
    mem_free(newest);
    mem_give_back();
    ck_assert(mem_cache.is_on && !mem_cache.first[MEM_CLASS_OF(SIZE)]);
}
END_TEST

START_TEST(a_second_free_ends_the_process)
{
    int status = 0;
    void *first = mem_alloc(100), *second = mem_alloc(100);
    ((struct mem_cached_block *)second)->mark = &mem_cache; /* contents that look like the mark are no second free */
    mem_free(first);
    mem_free(second);
    pid_t child = fork();
    if (child == 0) {
        (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0});
        mem_free(first);
        _exit(0);
    }
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
}
END_TEST

int main(void)
{
    const struct test tests[] = {TEST(a_block_of_each_size_comes_back_zeroed), TEST(a_resized_block_serves_only_sizes_that_fit),
                                 TEST(it_fills_up_to_its_limit_and_is_given_back), TEST(a_second_free_ends_the_process)};
    return check_main("mem_cache", tests, COUNT_OF(tests), switch_on, switch_off);
}
