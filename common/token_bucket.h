/* Keeps a rate with a bucket of tokens. The bucket fills at that rate and holds what comes in a second, or in more. Everything that passes
 * takes tokens out, and may take more than there are: then there is a debt, and nothing more should pass until it is filled up. So single
 * takes may have any size, and the mean is the rate. Users count bytes. Header only.
 *
 * The rate comes with each call, so that it may change at any time. */
#ifndef SKIFF_COMMON_TOKEN_BUCKET_H
#define SKIFF_COMMON_TOKEN_BUCKET_H

#include "common/assert.h"

#include <stdbool.h>
#include <stdint.h>

struct token_bucket {
    double tokens; /* less than 0: a debt */
    int64_t filled_us;
    bool is_used;   /* false: nothing was taken yet, the bucket is full */
    double seconds; /* the bucket holds what comes in so many seconds; 0: in one */
};

static inline void token_bucket_fill(struct token_bucket *bucket, double rate, int64_t now_us)
{
    ASSERT(rate > 0);
    double seconds = now_us > bucket->filled_us ? (double)(now_us - bucket->filled_us) / 1e6 : 0;
    double full = bucket->seconds > 0 ? rate * bucket->seconds : rate;
    bucket->tokens = bucket->is_used ? bucket->tokens + rate * seconds : full;
    if (bucket->tokens > full) bucket->tokens = full;
    bucket->is_used = true;
    bucket->filled_us = now_us;
}

static inline void token_bucket_take(struct token_bucket *bucket, double rate, int64_t amount, int64_t now_us)
{
    token_bucket_fill(bucket, rate, now_us);
    bucket->tokens -= (double)amount;
}

/* The time until the debt is filled up; 0 if there is none. At most an hour, because the rate may be tiny. */
static inline int64_t token_bucket_wait_us(struct token_bucket *bucket, double rate, int64_t now_us)
{
    const double most_us = 3600e6;
    token_bucket_fill(bucket, rate, now_us);
    if (bucket->tokens >= 0) return 0;
    double wait_us = -bucket->tokens / rate * 1e6 + 1;
    return wait_us < most_us ? (int64_t)wait_us : (int64_t)most_us;
}

/* A bucket with its rate. */
struct rate_limit {
    double rate; /* bytes a second; 0: no limit */
    struct token_bucket bucket;
};

static inline void rate_limit_passed(struct rate_limit *throttle, int64_t bytes, int64_t now_us)
{
    if (throttle->rate > 0) token_bucket_take(&throttle->bucket, throttle->rate, bytes, now_us);
}

static inline int64_t rate_limit_wait_us(struct rate_limit *throttle, int64_t now_us)
{
    return throttle->rate > 0 ? token_bucket_wait_us(&throttle->bucket, throttle->rate, now_us) : 0;
}

/* Limits one transfer to the bytes of one second. A fetch still sends a larger first batch whole. */
static inline int32_t rate_limit_cut(const struct rate_limit *throttle, int32_t bytes_max)
{
    return throttle->rate > 0 && throttle->rate < bytes_max ? (int32_t)throttle->rate : bytes_max;
}

#endif
