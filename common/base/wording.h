/* wording - counts and durations in text for people. A result lasts until the end of the statement that uses it. Thread: any. */
#ifndef COMMON_BASE_WORDING_H
#define COMMON_BASE_WORDING_H

#include <stdint.h>

#define WORDING_BYTES 96

struct wording {
    char text[WORDING_BYTES];
};

/* "1 disk is", "2 disks are" */
struct wording wording_count(long long count, const char *one, const char *many);
/* Rounded to one unit: "45 seconds", "10 minutes", "3 hours", "14 days". */
struct wording wording_duration(uint64_t seconds);

#define COUNT_OF(count, noun)        (wording_count((long long)(count), noun, noun "s").text)
#define COUNT_WITH(count, one, many) (wording_count((long long)(count), one, many).text)
#define DURATION_OF(seconds)         (wording_duration((uint64_t)(seconds)).text)

#endif
