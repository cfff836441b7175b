#include "common/crc32c.h"

#include "common/attr.h"

#define POLYNOMIAL UINT32_C(0x82f63b78) /* reflected: bit 31 is x^0 */

/* Both are set before main(). crc_tables[n] has the effect of a byte that n others follow. */
static uint32_t crc_tables[8][256];
static enum crc32c_method best_method;

static uint32_t times_x(uint32_t value) { return value & 1 ? value >> 1 ^ POLYNOMIAL : value >> 1; }

static void fill_crc_tables(void)
{
    for (uint32_t byte = 0; byte < 256; byte++) {
        uint32_t state = byte;
        for (int bit = 0; bit < 8; bit++) state = times_x(state);
        crc_tables[0][byte] = state;
    }
    for (size_t n = 1; n < 8; n++)
        for (size_t byte = 0; byte < 256; byte++)
            crc_tables[n][byte] = crc_tables[n - 1][byte] >> 8 ^ crc_tables[0][crc_tables[n - 1][byte] & 0xff];
}

static uint32_t extend_by_tables(uint32_t crc, struct slice bytes)
{
    uint32_t state = ~crc;
    const uint8_t *p = bytes.p;
    size_t left = bytes.n;
    for (; left >= 8; p += 8, left -= 8)
        state = crc_tables[3][p[4]] ^ crc_tables[2][p[5]] ^ crc_tables[1][p[6]] ^ crc_tables[0][p[7]] ^
                crc_tables[7][(state ^ p[0]) & 0xff] ^ crc_tables[6][(state >> 8 ^ p[1]) & 0xff] ^
                crc_tables[5][(state >> 16 ^ p[2]) & 0xff] ^ crc_tables[4][state >> 24 ^ p[3]];
    for (; left > 0; p++, left--) state = state >> 8 ^ crc_tables[0][(state ^ *p) & 0xff];
    return ~state;
}

#if defined(__x86_64__) || (defined(__aarch64__) && defined(__AARCH64EL__))
static inline uint64_t load64(const uint8_t *p)
{
    uint64_t word = 0;
    memcpy(&word, p, 8);
    return word;
}
#endif

#if defined(__x86_64__)
#include <cpuid.h>
#include <immintrin.h>

__attribute__((target("sse4.2,crc32"))) static uint32_t extend_sse42(uint32_t crc, struct slice bytes)
{
    uint64_t state = ~crc;
    const uint8_t *p = bytes.p;
    size_t left = bytes.n;
    for (; left >= 8; p += 8, left -= 8) state = _mm_crc32_u64(state, load64(p));
    for (; left > 0; p++, left--) state = _mm_crc32_u8((uint32_t)state, *p);
    return ~(uint32_t)state;
}

/* A CRC instruction takes three cycles, and one can begin in each cycle. So three streams at a time keep the processor busy. */
#define STREAM_BYTES ((size_t)1024)
/* x^(8n - 33) modulo the polynomial, reflected, for n = 1024 and 2048. Multiplying a state by it has the effect of n zero bytes. */
#define OVER_ONE_STREAM  0x170076fa
#define OVER_TWO_STREAMS 0xa51b6135

__attribute__((target("sse4.2,crc32,pclmul"))) static uint64_t three_streams(uint64_t state, const uint8_t *p)
{
    uint64_t second = 0, third = 0;
    for (size_t i = 0; i < STREAM_BYTES; i += 8) {
        state = _mm_crc32_u64(state, load64(p + i));
        second = _mm_crc32_u64(second, load64(p + STREAM_BYTES + i));
        third = _mm_crc32_u64(third, load64(p + 2 * STREAM_BYTES + i));
    }
    __m128i moved = _mm_xor_si128(_mm_clmulepi64_si128(_mm_cvtsi64_si128((int64_t)state), _mm_cvtsi64_si128(OVER_TWO_STREAMS), 0),
                                  _mm_clmulepi64_si128(_mm_cvtsi64_si128((int64_t)second), _mm_cvtsi64_si128(OVER_ONE_STREAM), 0));
    return _mm_crc32_u64(0, (uint64_t)_mm_cvtsi128_si64(moved)) ^ third;
}

__attribute__((target("sse4.2,crc32,pclmul"))) static uint32_t extend_by_streams(uint32_t crc, struct slice bytes)
{
    uint64_t state = ~crc;
    size_t at = 0;
    for (; at + 3 * STREAM_BYTES <= bytes.n; at += 3 * STREAM_BYTES) state = three_streams(state, bytes.p + at);
    return extend_sse42(~(uint32_t)state, slice_make(bytes.p + at, bytes.n - at));
}

/* Folding: a carry-less multiplication moves each 16 bytes 256 bytes ahead, where they are added to the input without changing its CRC. In
 * the end only the last 256 bytes are left. The factors are x^(2048 + 31) and x^(2048 - 33), for the two halves of the 16 bytes. */
#define FOLD_BYTES   ((size_t)256)
#define FOLD_LOW     0xdcb17aa4
#define FOLD_HIGH    0xb9e02b86
#define XOR_OF_THREE 0x96

__attribute__((target("avx512f,vpclmulqdq"))) static uint32_t extend_by_folding(uint32_t crc, struct slice bytes)
{
    const __m512i factors = _mm512_broadcast_i32x4(_mm_set_epi64x(FOLD_HIGH, FOLD_LOW));
    __m512i sums[FOLD_BYTES / sizeof factors] NOT_ZEROED, last[FOLD_BYTES / sizeof factors] NOT_ZEROED;
    size_t at = FOLD_BYTES;
    memcpy(sums, bytes.p, sizeof sums);
    sums[0] = _mm512_xor_si512(sums[0], _mm512_maskz_set1_epi32(1, (int32_t)~crc));
    for (; at + FOLD_BYTES <= bytes.n; at += FOLD_BYTES) {
#pragma GCC unroll 4
        for (size_t i = 0; i < 4; i++)
            sums[i] = _mm512_ternarylogic_epi64(_mm512_clmulepi64_epi128(sums[i], factors, 0x00),
                                                _mm512_clmulepi64_epi128(sums[i], factors, 0x11),
                                                _mm512_loadu_si512(bytes.p + at + i * sizeof factors), XOR_OF_THREE);
    }
    memcpy(last, sums, sizeof last); /* so that `sums` can stay in registers */
    return extend_sse42(extend_sse42(UINT32_MAX, slice_make(last, sizeof last)), slice_make(bytes.p + at, bytes.n - at));
}

#define AVX512_REGISTERS 0xe6 /* the bits of XCR0 which say that the kernel saves them */

/* __builtin_cpu_supports() would need libgcc, which the static program lacks. */
__attribute__((target("xsave"))) static enum crc32c_method detect_crc_method(void)
{
    unsigned a = 0, b = 0, c = 0, d = 0;
    if (!__get_cpuid(1, &a, &b, &c, &d) || !(c & bit_SSE4_2)) return CRC32C_TABLES;
    if (!(c & bit_PCLMUL)) return CRC32C_INSTRUCTION;
    if (!(c & bit_OSXSAVE) || (_xgetbv(0) & AVX512_REGISTERS) != AVX512_REGISTERS) return CRC32C_STREAMS;
    return __get_cpuid_count(7, 0, &a, &b, &c, &d) && b & bit_AVX512F && c & bit_VPCLMULQDQ ? CRC32C_FOLDING : CRC32C_STREAMS;
}

uint32_t crc32c_extend_by(enum crc32c_method method, uint32_t crc, struct slice bytes)
{
    if (method >= CRC32C_FOLDING && bytes.n >= 2 * FOLD_BYTES) return extend_by_folding(crc, bytes);
    if (method >= CRC32C_STREAMS && bytes.n >= 3 * STREAM_BYTES) return extend_by_streams(crc, bytes);
    return method >= CRC32C_INSTRUCTION ? extend_sse42(crc, bytes) : extend_by_tables(crc, bytes);
}
#elif defined(__aarch64__) && defined(__AARCH64EL__)
#ifdef __ARM_FEATURE_CRC32
#define HAS_CRC32 true
#else
#include <sys/auxv.h>
#define HAS_CRC32 (getauxval(AT_HWCAP) & 1UL << 7) /* HWCAP_CRC32 of <asm/hwcap.h>: optional in ARMv8.0, always there since 8.1 */
#endif

/* The instructions by name: compilers disagree about when <arm_acle.h> declares their functions. */
static uint32_t extend_armv8(uint32_t crc, struct slice bytes)
{
    uint32_t state = ~crc;
    const uint8_t *p = bytes.p;
    size_t left = bytes.n;
    for (; left >= 8; p += 8, left -= 8) __asm__(".arch_extension crc\n\tcrc32cx %w0, %w0, %x1" : "+r"(state) : "r"(load64(p)));
    for (; left > 0; p++, left--) __asm__(".arch_extension crc\n\tcrc32cb %w0, %w0, %w1" : "+r"(state) : "r"((uint32_t)*p));
    return ~state;
}

static enum crc32c_method detect_crc_method(void) { return HAS_CRC32 ? CRC32C_INSTRUCTION : CRC32C_TABLES; }

uint32_t crc32c_extend_by(enum crc32c_method method, uint32_t crc, struct slice bytes)
{
    return method == CRC32C_INSTRUCTION ? extend_armv8(crc, bytes) : extend_by_tables(crc, bytes);
}
#else
static enum crc32c_method detect_crc_method(void) { return CRC32C_TABLES; }

uint32_t crc32c_extend_by(enum crc32c_method, uint32_t crc, struct slice bytes) { return extend_by_tables(crc, bytes); }
#endif

__attribute__((constructor)) static void prepare_crc(void)
{
    fill_crc_tables();
    best_method = detect_crc_method();
}

enum crc32c_method crc32c_best_method(void) { return best_method; }
uint32_t crc32c_extend(uint32_t crc, struct slice bytes) { return crc32c_extend_by(best_method, crc, bytes); }

/* ---- values of pieces ---------------------------------------------------------------------------------------------- */

/* Multiplies two polynomials, modulo that of the CRC. */
static uint32_t multiply(uint32_t a, uint32_t b)
{
    uint32_t product = 0;
    for (uint32_t bit = UINT32_C(1) << 31; bit; bit >>= 1) {
        if (a & bit) product ^= b;
        b = times_x(b);
    }
    return product;
}

uint32_t crc32c_combine(uint32_t first, uint32_t second, size_t second_size)
{
    /* Each byte after the first piece multiplies the value of that piece by x^8. */
    uint32_t power = UINT32_C(1) << 23;
    for (size_t n = second_size; n; n >>= 1) {
        if (n & 1) first = multiply(first, power);
        power = multiply(power, power);
    }
    return first ^ second;
}
