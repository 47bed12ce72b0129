/*
 * policy_pattern - one value of a policy: text with wildcards and variables, and whether a text fits it.
 *
 * A pattern is kept as bytes in which the wildcards are two bytes that UTF-8 never has, so that an escaped ${*}, and what a variable stands
 * for, can't turn into one. Source: AWS "IAM policy elements: Variables and tags", S3-SURFACE 4.17.
 * Memory: patterns live in the arena they were compiled into and borrow nothing else.
 */
#ifndef GATEWAY_ACCESS_POLICY_POLICY_PATTERN_H
#define GATEWAY_ACCESS_POLICY_POLICY_PATTERN_H

#include "common/base/arena.h"
#include "common/base/error.h"
#include "common/base/slice.h"
#include "gateway/access/policy/policy_budget.h"

#include <stdbool.h>
#include <stddef.h>

#define PATTERN_MANY 0xFF /* * */
#define PATTERN_ONE 0xFE  /* ? */

/* ${key, 'fallback'} after some text. */
struct policy_piece {
    struct slice text; /* compiled */
    struct slice key;  /* empty: the text is all */
    struct slice fallback;
    bool has_fallback;
};

struct policy_pattern {
    struct slice text;                 /* compiled; of a pattern with variables empty */
    const struct policy_piece *pieces; /* NULL: no variables */
    size_t piece_count;
    size_t head_bytes;                 /* before the first wildcard or variable: what fits begins with these */
    uint64_t head_end;                 /* policy_word_before() their end */
};

#define PATTERN_WORD_BYTES 8
#define PATTERN_WORD_FOLD UINT64_C(0x2020202020202020)

/* The eight bytes before text[end], or as many as there are, in any case of letters (and some other bytes taken for one). */
static inline uint64_t policy_word_before(struct slice text, size_t end)
{
    uint64_t word = 0;
    if (end >= PATTERN_WORD_BYTES) {
        memcpy(&word, text.data + end - PATTERN_WORD_BYTES, PATTERN_WORD_BYTES);
        return word | PATTERN_WORD_FOLD;
    }
    for (size_t i = 0; i < end; i++) {
        word = word << 8 | text.data[i];
    }
    return word | PATTERN_WORD_FOLD;
}

/* False: the text does not fit, in any case of letters. Patterns of one policy begin alike, and differ where their heads end. */
static inline bool policy_pattern_may_fit(const struct policy_pattern *pattern, struct slice text)
{
    return text.len >= pattern->head_bytes && policy_word_before(text, pattern->head_bytes) == pattern->head_end;
}

struct policy_syntax {
    bool wildcards; /* * and ? are wildcards, else themselves */
    bool variables; /* since version 2012-10-17 */
};

/* Errors   INVALID: a variable without end or name; LIMIT: the arena is full */
MUST_CHECK enum errc policy_pattern_compile(struct arena *arena, struct slice source, struct policy_syntax syntax,
                                            struct policy_pattern *ret);

/* Finds the one value of a key; false: there is none, or more than one. */
typedef bool (*policy_lookup_fn)(void *data, struct slice key, struct slice *ret);

/*
 * What the pattern is for one request. Without variables that is its text, and `arena` stays as it is.
 * Errors   NOT_FOUND: a variable has no value and no default, so nothing fits the pattern; LIMIT: the arena is full
 */
MUST_CHECK enum errc policy_pattern_expand(const struct policy_pattern *pattern, policy_lookup_fn lookup, void *data,
                                           struct arena *arena, struct slice *ret);

/*
 * `pattern` is compiled text. `?` stands for one character of UTF-8, `*` for any number, also for slashes.
 *
 * The text is read once. A part between two stars that has a `?` (or any_case) costs, for each byte, one step for each 64 of its own.
 * *steps grows with the time. Once it has reached POLICY_STEPS_MAX nothing fits any more: the caller must treat that as a failure.
 */
bool policy_text_matches(struct slice pattern, struct slice text, bool any_case, size_t *steps);
/* ARNs are compared part by part: a wildcard doesn't cross the first five colons. */
bool policy_arn_matches(struct slice pattern, struct slice arn, size_t *steps);

bool policy_pattern_is_fixed(const struct policy_pattern *pattern); /* neither wildcard nor variable */
bool policy_names_equal(struct slice a, struct slice b);            /* letters in any case */

#endif
