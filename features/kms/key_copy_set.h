/* key_copy_set - KMS records by name: of several copies, it keeps the one with the highest revision. It owns their bytes. Pure. */
#ifndef FEATURES_KMS_KEY_COPY_SET_H
#define FEATURES_KMS_KEY_COPY_SET_H

#include "common/messages/recovery_messages.h"

/* All zeros is the empty set. */
struct key_copy_set {
    size_t count;
    struct key_copy *copies; /* in the order of their names, each of which has a terminator */
};

void key_copy_set_add(struct key_copy_set *set, const struct key_copy *copy);
const struct key_copy *key_copy_set_find(const struct key_copy_set *set, struct slice name); /* NULL: there is none */
void key_copy_set_free(struct key_copy_set *set);

#endif
