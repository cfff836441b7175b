/* The last hour of a few metrics of one shard, for the console's charts: traffic, high watermarks and committed offsets. It is sampled at
 * each full minute of the wall clock, so that the samples of all brokers fit together. Only changes are stored, so an idle series costs
 * one point. One owner thread: the shard's. */
#ifndef SKIFF_BROKER_HISTORY_HISTORY_H
#define SKIFF_BROKER_HISTORY_HISTORY_H

#include "common/env.h"
#include "common/metrics.h"
#include "gen/kmsg.h"
#include "proto/history.h"

#define HISTORY_SERIES_MAX 10000             /* of each metric */
#define HISTORY_BYTES_MAX  ((size_t)4 << 20) /* beyond it no series is added, and one that changes forgets its oldest point */

struct history;
/* `measure` fills a page of metrics. */
struct history *history_create(struct env *env, void (*measure)(void *user, struct metrics *page), void *user);
/* NULL is a no-op. */
void history_destroy(struct history *history);
int64_t history_began_ms(const struct history *history);
/* Puts the series of the broker, a topic or a group into the response. The last point of a series is its present value. */
void history_describe(struct history *history, enum history_scope scope, struct slice name, struct arena *arena,
                      struct api_versions_response *response);

#endif
