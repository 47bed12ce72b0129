/*
 * iam_page - lists of IAM, a page at a time: Marker, MaxItems and PathPrefix.
 *
 * A marker is the key of the last member shown, and members come in the order of their keys: what is made or deleted between two pages
 * moves no other. Thread: the lane's.
 */
#ifndef FEATURES_IDENTITY_IAM_IAM_PAGE_H
#define FEATURES_IDENTITY_IAM_IAM_PAGE_H

#include "features/identity/iam/iam_call.h"

struct iam_page {
    struct iam_call *call;
    struct slice marker, path_prefix;
    uint32_t left;
    bool is_truncated;
    bool (*fits)(struct iam_page *page, const struct identity *identity); /* of a walk; NULL: all do */
    void (*write)(struct iam_page *page, const struct identity *identity);
    void *data;
};

bool iam_page_begin(struct iam_call *call, struct iam_page *ret_page);
bool iam_page_has_path(const struct iam_page *page, const struct identity *identity);
/* Is the member with this key on the page? To be asked in the order of the keys. */
bool iam_page_takes(struct iam_page *page, struct slice key);
/* The index of the least key behind the marker; `count`: there is none. */
size_t iam_page_next(const struct iam_page *page, const struct slice *keys, size_t count);
/* Writes those with the term that the caller sees, and that fit. */
void iam_page_walk(struct iam_page *page, struct identity_term term);
bool iam_page_end(struct iam_page *page); /* IsTruncated and Marker; true */

/* A whole answer: the list `element`, with a member for each key that is not empty. */
bool iam_page_of_keys(struct iam_call *call, const char *element, const struct slice *keys, size_t count,
                      void (*write)(struct iam_call *call, size_t index));
/* The same, of the records with a term. */
bool iam_page_of_term(struct iam_call *call, const char *element, struct identity_term term);

#endif
