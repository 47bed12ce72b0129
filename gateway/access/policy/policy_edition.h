/*
 * policy_edition - tells the policies that are put now from those that an earlier release stored, which keep their meaning.
 *
 * A "strict" policy means what it means on AWS in two points: a partial wildcard in an Allow does not match actions that AWS lacks, and a
 * bucket policy that names its own account grants that account's users nothing.
 *
 * A strict policy is stored with a mark after its text. The mark is white space, so that an older gateway or standby site can still
 * read the policy, and so that it travels with the text through mirrors and backups (docs/formats/identities.md). Pure.
 */
#ifndef GATEWAY_ACCESS_POLICY_POLICY_EDITION_H
#define GATEWAY_ACCESS_POLICY_POLICY_EDITION_H

#include "common/base/slice.h"

#define POLICY_STRICT_MARK "\r\t\r\t\r\n"

/* With this header, GetBucketPolicy returns the text that is evaluated, and never the one that was written. */
#define POLICY_EVALUATED_HEADER "x-cairn-evaluated-policy"

/* Takes the mark off a stored text. Returns whether it had one. */
static inline bool policy_mark_take(struct slice *text)
{
    const struct slice mark = slice_str(POLICY_STRICT_MARK);
    const bool is_marked = text->len > mark.len && slice_equal(slice_skip(*text, text->len - mark.len), mark);
    if (is_marked) {
        text->len -= mark.len;
    }
    return is_marked;
}

#endif
