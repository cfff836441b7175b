/* Names of subjects. A context is a registry within the registry, with ids of its own. It is written in front of a subject's name:
 * ":.staging:orders-value". The default context is written as nothing. A context alone names its config and its mode. No state. */
#ifndef SKIFF_BROKER_REGISTRY_CORE_SUBJECT_NAME_H
#define SKIFF_BROKER_REGISTRY_CORE_SUBJECT_NAME_H

#include "common/arena.h"

#define SUBJECT_BYTES_MAX 1024
#define ALL_CONTEXTS      ":*:"         /* in front of a prefix that is searched for */
#define GLOBAL_CONTEXT    ":.__GLOBAL:" /* has no subjects; its config and mode hold for all contexts */

/* ":.staging:", or "". */
struct slice subject_context(const char *subject);
static inline const char *subject_without_context(const char *subject) { return subject + subject_context(subject).n; }
/* The one spelling of `name`. Without a context of its own it gets that of `neighbour`, a subject or a context. */
const char *subject_qualify(const char *name, const char *neighbour, struct arena *arena);
/* Whether it may be stored: not too long, and without control characters and reserved words. */
bool subject_is_valid(const char *subject);
/* The topic whose ACLs hold for the subject: its name without the context, and without "-key" or "-value" at the end. */
struct slice subject_topic(const char *subject);

#endif
