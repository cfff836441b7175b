/* Shows keys and values as the deserializer and decoder classes that come with Kafka do. */
#ifndef SKIFF_BROKER_CLI_OFFLINE_VALUE_TYPE_H
#define SKIFF_BROKER_CLI_OFFLINE_VALUE_TYPE_H

#include "broker/cli/command/options.h"
#include "common/os/terminal.h"

/* NULL stands for bytes that are printed as they are. */
struct value_type;

/* The name of a Java class without its package and outer class. */
const char *java_simple_name(const char *class_name);
/* Returns NULL, and prints why, if the class is none of Kafka's. */
const struct value_type *value_type_find(const struct cli_command *command, const char *class_name);
/* Returns false, and prints why, if the bytes cannot be of that type. Null fits every type. `what` is "key", "value" or "header". */
NODISCARD bool value_fits(const struct cli_command *command, const struct value_type *type, struct slice bytes, const char *what,
                          int64_t offset);
/* Prints bytes that are not null, and have passed the check, to stdout. */
void value_print(const struct value_type *type, struct slice bytes);
/* Bytes that are neither a number nor UTF-8 become {"base64": ...}. */
void value_put_json(const struct value_type *type, struct json *json, const char *key, struct slice bytes);

#endif
