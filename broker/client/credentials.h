/* How a tool proves who it is, from the settings of a Java client or of librdkafka. A process has one identity: it is set on the main
 * thread before the first client is made, and all clients use it. */
#ifndef SKIFF_BROKER_CLIENT_CREDENTIALS_H
#define SKIFF_BROKER_CLIENT_CREDENTIALS_H

#include "proto/net/dialer.h"
#include "proto/net/login_settings.h"

/* `find` returns the value of a setting, or NULL; values are copied. Returns NULL, or what is wrong, without quoting a secret. */
const char *credentials_set(const char *(*find)(const void *user, const char *name), const void *user);
/* Gets a new token for OAUTHBEARER when half of its lifetime is over. Returns NULL, or why the old one stays. */
const char *credentials_renew(void);
/* The same before a connection to a broker. The first token for Amazon MSK waits for this, since the broker's name has its region. */
const char *credentials_renew_for(const char *host);
/* A credentials_reader, for links. It leaves the identity of the process alone. */
const char *credentials_read_file(const char *path, struct slice folders, const char *host, struct arena *arena, struct credentials *out);
/* The keytab or the token's file, which later logins open again. NULL if there is none. */
const char *credentials_login_file(void);
/* NULL: the protocol is PLAINTEXT. */
const struct credentials *credentials_get(void);

#endif
