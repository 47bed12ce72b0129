/* scheme_setting - the metadata setting that holds the erasure scheme of new buckets (docs/formats/metadata.md). */
#ifndef COMMON_MESSAGES_SCHEME_SETTING_H
#define COMMON_MESSAGES_SCHEME_SETTING_H

#include "common/base/scheme.h"
#include "common/messages/metadata_messages.h"

#define SCHEME_SETTING "class" /* k, m; and a 0 while `cairn server` has not shown the keys that it made */

/* `otherwise` applies until the first start has stored the setting. */
static inline struct scheme scheme_setting_of(const struct meta_setting_reply *reply, struct scheme otherwise)
{
    if (reply->outcome != META_OK || reply->value.len < 2) {
        return otherwise;
    }
    return (struct scheme){ reply->value.data[0], reply->value.data[1] };
}

#endif
