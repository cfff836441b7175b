/* env_write_at_commit(). The thread of the commit calls direct_write_run(). */
#ifndef SKIFF_COMMON_IO_DIRECT_WRITE_INTERNAL_H
#define SKIFF_COMMON_IO_DIRECT_WRITE_INTERNAL_H

#include "common/io/io_internal.h"

void direct_write_prepare(struct env *env, struct env_file *file, const struct env_piece *pieces, size_t count, int64_t position);
void direct_write_cancel(struct env_file *file);
bool direct_write_is_due(struct env_file *file);
/* The write that waits for a commit of the file, or NULL. The caller runs and destroys it. */
struct direct_write *direct_write_take(struct env_file *file);
enum err direct_write_run(struct direct_write *write);
void direct_write_destroy(struct direct_write *write);
/* No write may be running. */
void direct_buffers_destroy(struct io *io);

#endif
