/* See terminal.h. */
#include "broker/client/terminal.h"

#include "common/assert.h"
#include "common/charset.h"
#include "common/mem.h"

#include <stdlib.h>

#pragma GCC diagnostic ignored "-Wformat-nonliteral" /* the copy of a format has the same conversions */

/* Formats twice, once with blanks for the format's own control characters. What is still a control there is an argument's. */
void terminal_vprintf(FILE *out, const char *format, va_list arguments)
{
    char *blank_format = mem_strdup(format), *text = NULL, *blank = NULL;
    va_list again;
    for (char *at = blank_format; (at = strpbrk(at, "\n\t"));) *at = ' ';
    va_copy(again, arguments);
    int size = vasprintf(&text, format, arguments), blank_size = vasprintf(&blank, blank_format, again);
    va_end(again);
    ASSERT(size >= 0 && size == blank_size);
    charset_make_printable((uint8_t *)blank, (size_t)size);
    for (int i = 0; i < size; i++)
        if (blank[i] == '?') text[i] = '?';
    (void)fwrite(text, 1, (size_t)size, out);
    free(blank);
    free(text);
    mem_free(blank_format);
}

void terminal_printf(FILE *out, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    terminal_vprintf(out, format, arguments);
    va_end(arguments);
}
