#include "common/logger.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/charset.h"
#include "common/limits.h"

#include <stdarg.h>
#include <stdio.h>

const char *log_level_name(enum log_level level)
{
    static const char *const names[] = {"DEBUG", "INFO", "WARN", "ERROR"};
    ASSERT((unsigned)level < ARRAY_COUNT(names));
    return names[level];
}

void log_line(const struct logger *logger, enum log_level level, const char *component, const char *format, ...)
{
    if (!logger || !logger->sink || level < logger->level) return;
    char text[LOG_LINE_MAX];
    va_list arguments;
    va_start(arguments, format);
    int length = vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    ASSERT(length >= 0);
    charset_make_printable((uint8_t *)text, strlen(text));
    logger->sink(logger->context, level, component, text);
}
