/* amount_text - "10GiB", "1.5T", "200k": sizes and counts as people write and read them. Thread: any. */
#ifndef COMMON_BASE_AMOUNT_TEXT_H
#define COMMON_BASE_AMOUNT_TEXT_H

#include <stdbool.h>
#include <stdint.h>

#define AMOUNT_TEXT_BYTES 32
#define AMOUNT_MAX ((uint64_t)INT64_MAX) /* what JSON's readers take */

/* k, M, G, T, P are powers of 1,000 and Ki, Mi ... of 1,024, in any case of letters, with or without a B behind and a space before.
 * What a fraction leaves of a byte is dropped. False: it is no such text, or more than AMOUNT_MAX. */
bool amount_text_read_size(const char *text, uint64_t *ret_bytes);
/* The same without the B, and of whole numbers only: "1.5k", not "1.5". */
bool amount_text_read_count(const char *text, uint64_t *ret_count);
/* 1536 -> "1.5 KiB"; returns text. */
const char *amount_text_size(uint64_t bytes, char text[AMOUNT_TEXT_BYTES]);

#endif
