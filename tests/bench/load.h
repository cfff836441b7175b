/* The commands of the benchmark's load generator: load.c lists what each takes and prints. */
#ifndef SKIFF_TESTS_BENCH_LOAD_H
#define SKIFF_TESTS_BENCH_LOAD_H

#include "tests/support/wire.h"

enum { PATIENCE_US = 120000000, RETRY_US = 1000 };

/* Parses a decimal number. Any other text is a bug in the calling script. */
int64_t load_number(const char *text);
/* Reports what has failed, and returns the command's exit status. */
int load_fail(const char *what);
/* Receives the answer to a Produce. Returns false on an error. */
bool load_take_ack(struct wire *w);
/* The offset behind the whole batches in `records`; `offset` if there is none. */
int64_t load_next_offset(struct slice records, int64_t offset);
/* Reads the answer to a Fetch. Returns false on an error. *end is the high watermark. */
bool load_read_fetched(struct reader *r, int16_t version, int64_t *offset, int64_t *end, size_t *bytes);
enum { LOAD_FETCH_VERSION = 11 };
/* Sends such a Fetch for partition 0, and reads its response. */
bool load_fetch(struct wire *w, int16_t version, const char *topic, int32_t bytes_max, int64_t *offset, int64_t *end, size_t *bytes);
bool load_all_serve(const char *address, const char *topic, int32_t partitions);

/* ---- load_closed.c ---- */
int load_behind(char **arguments, int count);
int load_closed(char **arguments, int count);
int load_fanout(char **arguments, int count);

/* ---- load_stream.c ---- */
int load_stream(char **arguments, int count);

/* ---- load_groups.c ---- */
int load_commit(char **arguments, int count);
int load_commit_many(char **arguments, int count);
int load_await_offset(char **arguments, int count);
int load_rebalance(char **arguments, int count);

/* ---- load_transactions.c, load_txn_failover.c, load_consumers.c ---- */
int load_txn_latency(char **arguments, int count);
int load_txn_rate(char **arguments, int count);
int load_txn_fill(char **arguments, int count);
int load_txn_read(char **arguments, int count);
int load_txn_failover(char **arguments, int count);
int load_consumers(char **arguments, int count);

/* ---- load_share.c ---- */
int load_share_fill(char **arguments, int count);
int load_share_rate(char **arguments, int count);
int load_share_check(char **arguments, int count);

/* ---- load_scale.c ---- */
int load_metadata(char **arguments, int count);
int load_hold(char **arguments, int count);
int load_idle(char **arguments, int count);

/* ---- load_storage.c, load_sparse.c ---- */
#define LOAD_FIRST_MS INT64_C(1700000000000)
void load_set_batch_times(struct writer *w, size_t start, int64_t first_ms, int64_t last_ms);
int load_fill(char **arguments, int count);
int load_seal(char **arguments, int count);
int load_compact(char **arguments, int count);
int load_touch(char **arguments, int count);
int load_seek(char **arguments, int count);
int load_await_served(char **arguments, int count);
int load_sparse(char **arguments, int count);

#endif
