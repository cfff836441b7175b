/* See terminal.h. */
#include "common/os/terminal.h"

#include "common/assert.h"
#include "common/charset.h"
#include "common/mem.h"

#pragma GCC diagnostic ignored "-Wformat-nonliteral" /* the copy of a format has the same conversions */

static char *format_on_heap(const char *format, va_list arguments, size_t *size)
{
    va_list copy;
    va_copy(copy, arguments);
    int length = vsnprintf(NULL, 0, format, copy);
    va_end(copy);
    ASSERT(length >= 0);
    *size = (size_t)length;
    char *text = mem_alloc(*size + 1);
    va_copy(copy, arguments);
    (void)vsnprintf(text, *size + 1, format, copy);
    va_end(copy);
    return text;
}

/* Formats twice, once with blanks for the format's own control characters. What is still a control there is an argument's. */
char *terminal_vformat(const char *format, va_list arguments)
{
    char *blank_format = mem_strdup(format);
    for (char *at = blank_format; (at = strpbrk(at, "\n\t"));) *at = ' ';
    size_t size = 0;
    char *text = format_on_heap(format, arguments, &size), *blank = format_on_heap(blank_format, arguments, &size);
    charset_make_printable((uint8_t *)blank, size);
    for (size_t i = 0; i < size; i++)
        if (blank[i] == '?') text[i] = '?';
    mem_free(blank);
    mem_free(blank_format);
    return text;
}

void terminal_vprintf(FILE *out, const char *format, va_list arguments)
{
    char *text = terminal_vformat(format, arguments);
    (void)fputs(text, out);
    mem_free(text);
}

void terminal_printf(FILE *out, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    terminal_vprintf(out, format, arguments);
    va_end(arguments);
}

void terminal_print_json(struct slice bytes, bool flushes)
{
    (void)fwrite(bytes.p, 1, bytes.n, stdout);
    if (flushes) (void)fflush(stdout);
}
