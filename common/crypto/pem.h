/* PEM as people have it. No state: any thread. */
#ifndef SKIFF_COMMON_CRYPTO_PEM_H
#define SKIFF_COMMON_CRYPTO_PEM_H

#include "common/writer.h"

/* Appends the blocks of `text` in the form that OpenSSL reads, and returns how many there are. The text may be in any encoding of
 * charset.h, and its line ends may be missing, as in a value of a config file. What stands between the blocks is dropped. */
size_t pem_normalize(struct slice text, struct writer *out);

#endif
