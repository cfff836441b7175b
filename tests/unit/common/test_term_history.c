/* The lists of terms by which nodes notice a rollback (R-ROLLBACK). */
#include "common/term_history.h"
#include "tests/support/suite.h"

static const struct term_history ORIGINAL = {{{9}}, 7, 3, {{1, 4, 1, 11}, {5, 9, 2, 22}, {10, 12, 4, 44}}};

START_TEST(a_fork_is_the_first_entry_with_another_leader)
{
    const struct term_history shorter = {{{9}}, 7, 2, {{1, 4, 1, 11}, {5, 7, 2, 22}}};
    const struct term_history of_older_version = {{{9}}, 7, 1, {{8, 8, 2, 0}}};
    const struct term_history same_term_again = {{{9}}, 7, 2, {{1, 4, 1, 11}, {5, TERM_IS_OPEN, 2, 23}}};
    const struct term_history from_old_copy = {{{9}}, 7, 3, {{1, 4, 1, 11}, {5, 6, 2, 22}, {7, TERM_IS_OPEN, 3, 1}}};
    ck_assert_int_eq(term_history_find_fork(&ORIGINAL, &shorter), 0);
    ck_assert_int_eq(term_history_find_fork(&ORIGINAL, &of_older_version), 0);
    ck_assert_int_eq(term_history_find_fork(&ORIGINAL, &same_term_again), 5);
    ck_assert_int_eq(term_history_find_fork(&from_old_copy, &ORIGINAL), 7);
    ck_assert(term_history_has_term_twice(&ORIGINAL, &same_term_again) && !term_history_has_term_twice(&ORIGINAL, &from_old_copy));
    ck_assert_ptr_eq(term_history_find_original(&from_old_copy, &ORIGINAL, 7), &ORIGINAL.ranges[1]);
}
END_TEST

/* A power cut can take the history and leave the snapshot, which names only the term of its last entry. */
START_TEST(a_term_that_began_in_a_gap_of_the_other_history_is_not_taken_for_the_original)
{
    const struct term_history from_old_copy = {{{9}}, 7, 2, {{1, 3, 1, 11}, {4, TERM_IS_OPEN, 2, 55}}};
    for (int64_t term = 1; term <= 3; term += 2) {
        const struct term_history of_snapshot = {{{9}}, 0, 1, {{12, 12, term, 0}}};
        ck_assert_int_eq(term_history_find_fork(&of_snapshot, &from_old_copy), 12);
        ck_assert_ptr_eq(term_history_find_original(&of_snapshot, &from_old_copy, 12), &of_snapshot.ranges[0]);
    }
    const struct term_history has_forgotten = {{{9}}, 7, 1, {{10, 12, 4, 44}}};
    ck_assert_ptr_eq(term_history_find_original(&from_old_copy, &has_forgotten, 10), &has_forgotten.ranges[0]);
}
END_TEST

START_TEST(only_the_newest_terms_are_kept)
{
    struct term_history history = {0};
    for (int64_t index = 1; index <= 4L * TERM_HISTORY_MAX; index++)
        term_history_add(&history, (struct term_range){index, index, (index + 1) / 2, index % 2 ? index : 0});
    ck_assert_uint_eq(history.count, TERM_HISTORY_MAX);
    ck_assert_ptr_null(term_history_find(&history, 2L * TERM_HISTORY_MAX));
    ck_assert_int_eq(term_history_find(&history, 2L * TERM_HISTORY_MAX + 2)->id, 2L * TERM_HISTORY_MAX + 1);
}
END_TEST

START_TEST(damaged_bytes_are_an_empty_history)
{
    struct term_history parsed;
    struct writer w = {0};
    term_history_write(&ORIGINAL, &w);
    struct buf *bytes = writer_take(&w);
    for (size_t i = 0; i < bytes->size; i++) {
        ck_assert(!term_history_parse(&parsed, slice_make(bytes->data, i)) && parsed.count == 0);
        bytes->data[i] ^= 1;
        ck_assert(!term_history_parse(&parsed, buf_slice(bytes)) && parsed.count == 0);
        bytes->data[i] ^= 1;
    }
    ck_assert(term_history_parse(&parsed, buf_slice(bytes)) && parsed.count == 3);
    ck_assert_mem_eq(parsed.ranges, ORIGINAL.ranges, 3 * sizeof *parsed.ranges);
    buf_unref(bytes);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_fork_is_the_first_entry_with_another_leader),
        TEST(a_term_that_began_in_a_gap_of_the_other_history_is_not_taken_for_the_original),
        TEST(only_the_newest_terms_are_kept),
        TEST(damaged_bytes_are_an_empty_history),
    };
    return check_main("term_history", tests, COUNT_OF(tests), NULL, NULL);
}
