/*
 * site_change - says how an identity, bucket or setting differs between two sites, and which site changed it. Pure.
 *
 * An item is split into parts, such as a user's keys and policies, and each part is reduced to a digest. Two digests only show that a part
 * differs. The baseline, which has the digests from the moment when the sites parted, also shows who changed it.
 * Bytes: docs/formats/sites.md.
 */
#ifndef FEATURES_REPLICATION_SITE_SITE_CHANGE_H
#define FEATURES_REPLICATION_SITE_SITE_CHANGE_H

#include "features/replication/site/site_items.h"

#define SITE_PARTS_MAX   100 /* of one item */
#define SITE_CHANGES_MAX (2 * SITE_PARTS_MAX)

/* Stored and sent: append only. */
enum site_part {
    SITE_PART_VALUE,    /* the only part of anything but a readable identity */
    SITE_PART_IDENTITY, /* its existence */
    SITE_PART_DISABLED,
    SITE_PART_SUSPENDED,
    SITE_PART_KEY,
    SITE_PART_KEY_DISABLED,
    SITE_PART_KEY_LIMITS,
    SITE_PART_ATTACHED,
    SITE_PART_INLINE,
    SITE_PART_GROUP,
    SITE_PART_BOUNDARY,
    SITE_PART_DOCUMENT,
    SITE_PART_TAGS,
    SITE_PART_END,
};

enum site_origin { SITE_ORIGIN_UNKNOWN, SITE_ORIGIN_HERE, SITE_ORIGIN_THERE, SITE_ORIGIN_BOTH };

struct site_change {
    enum site_part part;
    struct slice name;            /* of the key, policy or group; borrowed from the parts */
    uint64_t here, there, before; /* digests; 0: the part does not exist */
    enum site_origin origin;
    bool is_revocation; /* it took access away, here alone, and site_revocation.h can repeat it */
};

struct site_change_query {
    const struct site_place *place;
    struct slice item_name;
    struct slice here, there;     /* from site_parts_encode(); empty: that site has no such item */
    const struct slice *baseline; /* NULL: there is none */
};

void site_parts_encode(struct enc *out, enum site_scope scope, const struct site_item *item);
void site_baseline_append(struct enc *baseline, const struct site_place *place, const struct site_item *item);

/* Returns how many there are. 0 also if the parts cannot be compared, or the items differ in something that is not a part. */
size_t site_changes_find(const struct site_change_query *query, struct site_change ret_changes[SITE_CHANGES_MAX]);
/* Appends a sentence such as "key K of user U was deleted here", where the subject is "user U". */
void site_change_describe(struct enc *out, const struct site_change *change, const char *subject);
const char *site_origin_word(enum site_origin origin);

#endif
