/*
 * draft_replay - applies one log directly and through drafts, and ends the program if anything differs.
 *
 * The drafts' sizes and the order of their steps are random, with the log as the seed. Results, chains and rows are compared. So are
 * some queries after each step: they must show exactly the drafts that are written.
 */
#ifndef TESTS_LIB_DRAFT_REPLAY_H
#define TESTS_LIB_DRAFT_REPLAY_H

#include "common/base/kv.h"

/* `log` has enc_bytes() of each command. Takes both maps, which are empty and of one kind. */
void draft_replay(struct slice log, struct kv *direct, struct kv *drafted);
void draft_rows_compare(struct kv *left, struct kv *right);

#endif
