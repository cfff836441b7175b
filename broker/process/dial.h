/* Plain TCP connections for the checks of a start. They wait, so they are not for the thread of a running loop. */
#ifndef SKIFF_BROKER_PROCESS_DIAL_H
#define SKIFF_BROKER_PROCESS_DIAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Whether a connection can be made. If not, errno says why. */
bool dial_connects(const char *host, uint16_t port);
/* Sends `question`, and gives the first bytes that come back as a string; "" if none do. */
void dial_ask(const char *host, uint16_t port, const char *question, char *answer, size_t size);

#endif
