/* The files of broker/http/web, which are a part of the binary. They take no memory until they are served. Any thread. */
#ifndef SKIFF_BROKER_HTTP_WEB_FILES_H
#define SKIFF_BROKER_HTTP_WEB_FILES_H

struct web_file {
    const char *path, *type;
    const unsigned char *text; /* ends with NUL */
};
/* NULL: no file has this path. */
const struct web_file *web_file_find(const char *path);

#endif
