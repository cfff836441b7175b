/* Where nodes and tools find secrets outside their config: files, the environment, and Java's options in KAFKA_OPTS. Any thread. */
#ifndef SKIFF_BROKER_CLIENT_SECRET_SOURCES_H
#define SKIFF_BROKER_CLIENT_SECRET_SOURCES_H

#include "common/config/providers.h"

extern const struct provider_reader system_reader;

/* May be null. */
struct slice java_options_of_process(void);
/* *text is null if KAFKA_OPTS names no JAAS file. Returns NULL, or what is wrong. */
const char *jaas_file_read(struct arena *arena, struct slice *text);

/* Tells MIT's library of the krb5.conf that KAFKA_OPTS names. Call it before any thread runs. */
void java_options_export_kerberos(void);

#endif
