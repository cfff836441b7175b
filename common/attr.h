/* Compiler attributes behind one name each. */
#ifndef SKIFF_COMMON_ATTR_H
#define SKIFF_COMMON_ATTR_H

#define ALWAYS_INLINE                             inline __attribute__((always_inline))
#define NODISCARD                                 __attribute__((warn_unused_result))
#define NOINLINE                                  __attribute__((noinline)) /* for a rare path, so that the usual one saves no registers */
#define NORETURN                                  __attribute__((noreturn))
#define PRINTF_LIKE(format_index, first_argument) __attribute__((format(printf, format_index, first_argument)))

/* The release build zeroes all local variables. This spares a large one, of which a request usually fills and reads a small part. */
#define NOT_ZEROED __attribute__((uninitialized))

/* The struct that holds `member` at `pointer`; the member's type is checked. */
#define CONTAINER_OF(pointer, type, member) ((type *)(void *)((char *)(1 ? (pointer) : &((type *)0)->member) - offsetof(type, member)))

#endif
