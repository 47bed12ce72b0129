/*
 * duty_record - the bytes of a target's row of kind DUTY (docs/formats/journal.md): who delivers to it, and how that goes. Pure.
 */
#ifndef FEATURES_JOURNAL_DUTY_RECORD_H
#define FEATURES_JOURNAL_DUTY_RECORD_H

#include "common/base/codec.h"
#include "common/base/error.h"
#include "common/base/id.h"

#define DUTY_NAME_BYTES 72

/* Texts are printable ASCII: much of them is the other side's. */
struct duty_record {
    bool is_held;
    struct node_id holder;
    char holder_name[DUTY_NAME_BYTES];     /* of the last one, where it is not held */
    uint64_t beat;
    uint64_t delivered, delivered_ms;      /* events, and when the last one was */
    uint64_t passed_over;                  /* that a function failed on each time */
    uint64_t failing_ms;                   /* since when nothing is taken; 0: all is well */
    char problem[ERROR_TEXT_BYTES];
    uint64_t tests;                        /* the newest of target.tests that was made */
    char test_problem[ERROR_TEXT_BYTES];   /* empty: it arrived */
};

void duty_record_encode(struct enc *out, const struct duty_record *in);
/* No bytes are a record of nothing. CORRUPT, FORMAT. */
MUST_CHECK enum errc duty_record_decode(struct slice bytes, struct duty_record *ret);
void duty_record_text(char *target, size_t bytes, struct slice text);

#endif
