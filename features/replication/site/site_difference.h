/*
 * site_difference - finds what this site has and the other site lacks. It changes nothing, and serves both a rejoin and its preview.
 *
 * Functions that return `unsigned` return a status of the site protocol. Thread: any that may block.
 */
#ifndef FEATURES_REPLICATION_SITE_SITE_DIFFERENCE_H
#define FEATURES_REPLICATION_SITE_SITE_DIFFERENCE_H

#include "features/replication/site/site_change.h"
#include "features/replication/site/site_link.h"

#include <jansson.h>

enum difference_kind {
    DIFFERENCE_UNMIRRORED, /* a version that may never have reached the other site */
    DIFFERENCE_SUPERSEDED, /* one that had reached it, and is gone there */
    DIFFERENCE_CHANGED,    /* both have the version, but its attributes were changed here */
    DIFFERENCE_SETTING,
    DIFFERENCE_IDENTITY,
    DIFFERENCE_KEY,        /* a KMS key or key service that only this site has */
    DIFFERENCE_BUCKET,     /* it follows all of its versions */
    DIFFERENCE_DELETED,    /* a version that was deleted here after the cursor, or may have been */
    DIFFERENCE_ONLY_THERE, /* an identity, setting or bucket: it is new there, or was deleted here */
    DIFFERENCE_KIND_END,
};

struct site_difference {
    enum difference_kind kind;
    const struct meta_bucket *bucket;      /* may be NULL */
    struct slice name;                     /* a version's key */
    const struct meta_list_entry *version; /* NULL: it is something else */
    const char *version_id;
    const struct meta_attributes *attributes; /* with `version` */
    const char *obstacle;                     /* NULL, or why it keeps the sites from becoming equal */
    bool may_be_rewrapped; /* of CHANGED */
    struct slice value;    /* of a setting, an identity or a key; it may be secret */
    bool is_unknown;       /* of DELETED: it stands for deletes that cannot be listed */

    /* Of a setting, an identity or a key; otherwise `place` is NULL. Without changes, it is unknown how the item differs. */
    const struct site_place *place;
    struct slice item_name;
    const struct site_change *changes;
    size_t change_count;
};

/* Zeroed: the beginning. */
struct site_position {
    char bucket[BUCKET_NAME_BYTES_MAX + 1];
    uint8_t key[KEY_BYTES_MAX];
    size_t key_len;
    uint64_t seq; /* without a key, unless 0: the versions are done, and this is the next sequence of the journal */
    bool is_at_end;
};

struct site_comparison {
    struct site_link *link;
    uint64_t cursor_ms; /* of the former mirror */
    bool has_only_followed; /* see site_state.h */
    unsigned (*visit)(void *data, const struct site_difference *difference, struct error *e);
    void *data;
};

const char *difference_kind_word(enum difference_kind kind);
json_t *site_difference_json(const struct site_difference *difference); /* without its value */
/* Compares one page, and moves the position behind it. `visit` may delete what it is given. */
unsigned site_difference_next(const struct site_comparison *comparison, struct site_position *position, struct error *e);
/* The other site's part: SITE_VERSIONS. */
unsigned site_difference_answer(struct service_context *process, const struct site_message *message, struct enc *ret_answer,
                                struct error *e);

#endif
