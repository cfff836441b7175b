/* Secrets that come from outside the config file, and where secrets must not go. Main thread, before anything is started. */
#ifndef SKIFF_BROKER_PROCESS_SECRETS_H
#define SKIFF_BROKER_PROCESS_SECRETS_H

#include "common/config/listeners.h"
#include "common/crypto/crypto.h"
#include "common/env.h"

/* In the first of log.dirs: the salted users of `skiff storage format --add-scram`, in the form of initial.scram.credentials. */
#define FIRST_USERS_FILE "first-users"

/* Reads the JAAS file that KAFKA_OPTS names, and FIRST_USERS_FILE. False: stderr says why. */
NODISCARD bool secrets_read(struct config *config);
/* The login_key of struct site_node. A node with tables and passwords keeps it in `directory`, and any other draws a new one. */
struct digest secrets_login_key(const struct config *config, const struct listeners *listeners, struct env *env, const char *directory);
/* If the node has keys or passwords, a crash leaves no memory of it behind. */
void secrets_keep_out_of_dumps(const struct config *config, const struct listeners *listeners);
/* A credentials_reader, for any thread and at any time. From then on the node counts as having secrets. */
struct credentials;
const char *secrets_read_link_file(const char *path, struct slice folders, const char *host, struct arena *arena, struct credentials *out);

#endif
