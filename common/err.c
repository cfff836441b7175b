#include "common/err.h"

#include "common/assert.h"

#include <errno.h>

static const char *const texts[ERR_COUNT] = {
#define ERR(name, text) [ERR_##name] = (text),
#include "common/err.def"
#undef ERR
};

const char *err_text(enum err err)
{
    ASSERT((unsigned)err < ERR_COUNT);
    return texts[err];
}

enum err err_of_errno(int error_number)
{
    switch (error_number) {
    case 0: return ERR_OK;
    case EAGAIN: return ERR_AGAIN;
    case ENOENT: return ERR_NOT_FOUND;
    case EEXIST:
    case ENOTEMPTY: return ERR_EXISTS;
    case ENOSPC:
    case EDQUOT:
    case EFBIG: return ERR_NO_SPACE;
    case EACCES:
    case EPERM:
    case EROFS: return ERR_DENIED;
    case EMFILE:
    case ENFILE:
    case ENOMEM:
    case ENOBUFS: return ERR_LIMIT;
    case EINVAL:
    case EISDIR:
    case ENOTDIR:
    case ENAMETOOLONG: return ERR_INVALID;
    case EXDEV: return ERR_CROSS_DEVICE;
    case EADDRINUSE: return ERR_IN_USE;
    case ECONNREFUSED: return ERR_REFUSED;
    case ECONNRESET:
    case EPIPE:
    case ENOTCONN: return ERR_RESET;
    case ETIMEDOUT: return ERR_TIMEOUT;
    case EHOSTUNREACH:
    case ENETUNREACH:
    case EADDRNOTAVAIL: return ERR_UNREACHABLE_HOST;
    default: return ERR_IO;
    }
}
