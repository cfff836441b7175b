#include "broker/http/web_files.h"

#include "common/array.h"
#include "common/os/os.h"

#include <string.h>

/* X(symbol, path, file, type) */
#define WEB_FILES(X)                                                                                                                       \
    X(web_index, "/", "index.html", "text/html")                                                                                           \
    X(web_style, "/web/style.css", "style.css", "text/css")                                                                                \
    X(web_icon, "/web/icon.svg", "icon.svg", "image/svg+xml")                                                                              \
    X(web_app, "/web/app.js", "app.js", "text/javascript")                                                                                 \
    X(web_parts, "/web/parts.js", "parts.js", "text/javascript")                                                                           \
    X(web_overview, "/web/overview.js", "overview.js", "text/javascript")                                                                  \
    X(web_lists, "/web/lists.js", "lists.js", "text/javascript")                                                                           \
    X(web_records, "/web/records.js", "records.js", "text/javascript")

#define EMBED(symbol, path, file, type) OS_EMBED(symbol, "broker/http/web/" file);
WEB_FILES(EMBED)

#define LIST(symbol, path, file, type) {(path), type "; charset=utf-8", (symbol)},
static const struct web_file web_files[] = {WEB_FILES(LIST)};

const struct web_file *web_file_find(const char *path)
{
    for (size_t i = 0; i < ARRAY_COUNT(web_files); i++)
        if (strcmp(path, web_files[i].path) == 0) return &web_files[i];
    return NULL;
}
