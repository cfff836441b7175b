#include "broker/http/web_files.h"

#include "common/array.h"

#include <string.h>

#define TYPE_css  "text/css; charset=utf-8"
#define TYPE_html "text/html; charset=utf-8"
#define TYPE_js   "text/javascript; charset=utf-8"
#define TYPE_md   "text/plain; charset=utf-8"
#define TYPE_svg  "image/svg+xml; charset=utf-8"

/* The Makefile writes a row with #embed for each file, because a macro cannot contain that directive. */
static const struct web_file web_files[] = {
#include "gen/web_files.h"
};

const struct web_file *web_file_find(const char *path)
{
    for (size_t i = 0; i < ARRAY_COUNT(web_files); i++)
        if (strcmp(path, web_files[i].path) == 0) return &web_files[i];
    return NULL;
}
