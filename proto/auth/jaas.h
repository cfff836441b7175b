/* Java's JAAS entries, in which Kafka's configs keep user names and passwords:
 *
 *   org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b" user_a="b";
 *
 * No error quotes the text, since any part of it may be a password. No state: any thread. */
#ifndef SKIFF_PROTO_AUTH_JAAS_H
#define SKIFF_PROTO_AUTH_JAAS_H

#include "common/arena.h"

struct jaas_option {
    struct jaas_option *next;
    struct slice name, value; /* NUL-terminated */
};
struct jaas_entry {
    struct jaas_entry *next;
    struct slice section; /* "KafkaServer"; empty outside a file */
    struct slice module;  /* without its package: "PlainLoginModule" */
    struct jaas_option *options;
};

/* Reads a value of sasl.jaas.config, or a file with sections. Returns NULL, or what is wrong. The entries are in the arena. */
const char *jaas_parse(struct slice text, struct arena *arena, struct jaas_entry **entries);
bool jaas_has_section(const struct jaas_entry *entries, const char *section);
/* One entry with the options of all entries of this module in the section, where earlier entries win. The section's other modules add
 * their username and password, since Java's modules share them. NULL: the section lacks the module. */
struct jaas_entry *jaas_merge(const struct jaas_entry *entries, const char *section, const char *module, struct arena *arena);
/* Fills in ${PROPERTY} in the values, as Java does in a file. `entry` may be NULL. Returns NULL, or what is wrong. */
const char *jaas_expand(struct jaas_entry *entry, struct slice java_options, struct arena *arena);
/* The value of the last -DNAME=VALUE among the options, or null. */
struct slice java_property(struct slice java_options, struct slice name);
/* NULL: there is no such option, or `entry` is NULL. */
const char *jaas_option(const struct jaas_entry *entry, const char *name);

#endif
