/* The two ends of a bare TLS 1.3 connection with OpenSSL's defaults. Each moves `bytes` through a buffer of `size`. */
#ifndef SKIFF_TESTS_BENCH_FLOOR_TLS_H
#define SKIFF_TESTS_BENCH_FLOOR_TLS_H

#include <stdint.h>

void floor_tls_receive(int fd, uint8_t *buffer, int size, int64_t bytes);
void floor_tls_send(int fd, const uint8_t *buffer, int size, int64_t bytes);

#endif
