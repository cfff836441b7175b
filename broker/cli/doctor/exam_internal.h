/* What `skiff doctor` checks beyond the shared checks of broker/client/views/problems.h. Texts live in the client's arena. */
#ifndef SKIFF_BROKER_CLI_DOCTOR_EXAM_INTERNAL_H
#define SKIFF_BROKER_CLI_DOCTOR_EXAM_INTERNAL_H

#include "broker/client/views/problems.h"

#define EXAM_TEXT(exam, ...) ARENA_TEXT(client_arena((exam)->client), __VA_ARGS__)

/* Checks the bootstrap addresses and the advertised ones, and calls exam_machine() for each broker that is where it says. Returns how
 * many those are. */
size_t exam_addresses(struct findings *exam, const char *bootstrap);
/* Its clock against this host's, its ports and its settings. */
void exam_machine(struct findings *exam, int32_t node);
/* Only the last two. `facts` may be NULL. */
void exam_config(struct findings *exam, int32_t node, const struct api_versions_response *facts);

#endif
