/* printf() for text that a person reads. Control characters of the format stay. Those of the arguments become '?', since names and
 * messages come from the cluster's clients. Any thread. */
#ifndef SKIFF_COMMON_OS_TERMINAL_H
#define SKIFF_COMMON_OS_TERMINAL_H

#include "common/attr.h"
#include "common/json.h"

#include <stdarg.h>
#include <stdio.h>

/* For text that is printed later, as it is. The caller frees it. */
char *terminal_vformat(const char *format, va_list arguments) PRINTF_LIKE(1, 0);
void terminal_vprintf(FILE *out, const char *format, va_list arguments) PRINTF_LIKE(2, 0);
void terminal_printf(FILE *out, const char *format, ...) PRINTF_LIKE(2, 3);
/* The `print` of a struct json that goes to stdout. JSON has escapes for control characters. */
void terminal_print_json(struct slice bytes, bool flushes);

#endif
