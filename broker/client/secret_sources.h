/* Where nodes and tools find secrets outside their config: files, the environment, and Java's options in KAFKA_OPTS. Any thread. */
#ifndef SKIFF_BROKER_CLIENT_SECRET_SOURCES_H
#define SKIFF_BROKER_CLIENT_SECRET_SOURCES_H

#include "common/config/providers.h"

extern const struct provider_reader system_reader;
/* For paths that a client has given to a node: a pipe or a device would hold the reading thread for good. */
extern const struct provider_reader regular_file_reader;
/* Returns NULL, or why the path is not that of a regular file. */
const char *check_regular_file(const char *path);

/* May be null. */
struct slice java_options_of_process(void);
/* *text is null if KAFKA_OPTS names no JAAS file. Returns NULL, or what is wrong. */
const char *jaas_file_read(struct arena *arena, struct slice *text);

/* Tells MIT's library of the krb5.conf that KAFKA_OPTS names. Call it before any thread runs. */
void java_options_export_kerberos(void);

#endif
