/* Reads an object store for a command, and waits for the answers. It cannot write. Main thread.
 *
 * A read that fails, or brings damaged bytes, is repeated. A function that returns false or NULL has set the job's reason. */
#ifndef SKIFF_BROKER_CLI_BACKUP_STORE_READER_H
#define SKIFF_BROKER_CLI_BACKUP_STORE_READER_H

#include "broker/cli/backup/job.h"
#include "common/store.h"

#define STORE_READS_MAX 12 /* that run at a time */

#define STORE_IS_CHANGING "The cluster that wrote the store still changes it: stop all its brokers, or use skiff backup while it works."

struct store_reader;

/* The store that the job's options name. */
struct store_reader *store_reader_open(struct job *job);
/* No read may be under way. Takes NULL. */
void store_reader_close(struct store_reader *reader);

/* One GET. It goes on while the caller does other work. Zeros are an idle one. */
struct store_read {
    struct store_call call;
    struct store_reader *reader;
    uint32_t crc; /* of a range */
    enum err err; /* after store_read_await() */
};
/* A whole object that ends with its CRC-32C, as tier_encode() makes it. */
void store_read_sealed(struct store_reader *reader, struct store_read *read, const char *key, int64_t bytes_max);
void store_read_range(struct store_reader *reader, struct store_read *read, const char *key, int64_t position, int64_t size, uint32_t crc);
/* The checked bytes, which live until store_read_end(). Null after a failure. */
struct slice store_read_await(struct store_read *read);
/* Also cancels. The read is idle afterwards. */
void store_read_end(struct store_read *read);

/* Calls `each` in byte order with what follows `prefix` in the keys below it. `each` may use the reader. */
typedef bool store_key_fn(void *context, struct slice name);
bool store_each_key(struct store_reader *reader, const char *prefix, store_key_fn *each, void *context);
/* The same once for each folder right below `prefix`, without listing all that the folders hold. */
bool store_each_folder(struct store_reader *reader, const char *prefix, store_key_fn *each, void *context);
bool store_has_folder(struct store_reader *reader, const char *prefix, bool *has_keys);

#endif
