/* What all routes need of their request. See page_internal.h. */
#include "broker/cli/console/page_internal.h"
#include "common/str.h"

#define LIST_BYTES_MAX (4L << 20)

bool page_fail(struct page_job *job, unsigned status, const char *format, ...)
{
    STR_FORMAT_ARGUMENTS(job->error, format);
    size_t size = strlen(job->error);
    if (status == HTTP_UNAVAILABLE && job->broker_refusal)
        (void)snprintf(job->error + size, sizeof job->error - size, " (%s)", job->broker_refusal);
    job->status = status;
    return false;
}

bool page_lacks_right(struct page_job *job, const char *right, struct slice name)
{
    return page_fail(job, HTTP_FORBIDDEN, "%s%s may not %s '%.*s'", page_has_user(job) ? "User:" : "a visitor without a login",
                     job->order.user, right, SLICE_ARG(name));
}

bool page_has_room(void) { return ftell(stdout) < LIST_BYTES_MAX; }

struct slice page_parameter(const struct page_job *job, const char *name)
{
    for (size_t i = 0; i < job->order.parameter_count; i++)
        if (slice_equal_str(job->parameters[i].name, name)) return job->parameters[i].value;
    return SLICE_NULL;
}

const char *page_part_parameter(struct page_job *job, enum part_side side, const char *suffix)
{
    struct slice text = page_parameter(job, ARENA_TEXT(&job->texts, "%s_%s", part_side_name(side), suffix));
    return text.p ? arena_text(&job->texts, text) : NULL;
}

bool page_number(struct page_job *job, const char *name, int64_t least, int64_t most, int64_t *number)
{
    struct slice text = page_parameter(job, name);
    if (slice_is_null(text) || (str_parse_i64(text, number) && *number >= least && *number <= most)) return true;
    return page_fail(job, HTTP_BAD_REQUEST, "%s must be a number from %lld to %lld, not '%.*s'", name, (long long)least, (long long)most,
                     SLICE_ARG(text));
}
