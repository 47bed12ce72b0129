/*
 * audit_sieve - finds the ids about which two sets of rows disagree, in one pass and in bounded memory.
 *
 * A keyed hash assigns each id to a cell. One side adds a hash of each of its statements to the cell, and the other subtracts it. The ids
 * of cells that do not end at 0 are then compared one by one, in rounds of about config->window ids.
 */
#ifndef METADATA_MACHINE_AUDIT_SIEVE_H
#define METADATA_MACHINE_AUDIT_SIEVE_H

#include "metadata/machine/audit_parts.h"

/* Cells with wrong references come first in the rounds, since they endanger data. */
enum audit_sieve_sum { SIEVE_REFERENCES, SIEVE_INDEXES, SIEVE_SUM_COUNT };

struct audit_sieve {
    struct audit *audit;
    struct sieve_cell *cells;
    size_t cell_count;
    uint64_t window, findings_before;
};

void audit_sieve_init(struct audit_sieve *sieve, struct audit *a, uint64_t expected_ids);
void audit_sieve_done(struct audit_sieve *sieve);
/* The id has a record, which takes room in a round. */
void audit_sieve_count(struct audit_sieve *sieve, const uint8_t id[ID_BYTES]);
void audit_sieve_add(struct audit_sieve *sieve, const uint8_t id[ID_BYTES], enum audit_sieve_sum sum, uint64_t statement, int64_t times);
/* Chooses the cells of the next round. False if none is left, or if the rounds have made AUDIT_NAMED_ENOUGH findings. */
bool audit_sieve_next_round(struct audit_sieve *sieve);
bool audit_sieve_is_chosen(const struct audit_sieve *sieve, const uint8_t id[ID_BYTES]);
/* Makes one finding for the cells with a wrong sum that no round has examined. `what` follows their number. */
void audit_sieve_report_rest(const struct audit_sieve *sieve, enum audit_sieve_sum sum, const char *kind, const char *what);

/* An odd number that depends on the audit's key, the bytes and the statement. */
uint64_t audit_sieve_weight(const struct audit *a, struct slice bytes, uint64_t statement);

#endif
