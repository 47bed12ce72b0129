/*
 * text_list - texts, or names with values, in one slice: each as `bytes` of common/base/codec.h. Made with enc_bytes() and text_pair_add().
 */
#ifndef GATEWAY_ACCESS_TEXT_LIST_H
#define GATEWAY_ACCESS_TEXT_LIST_H

#include "common/base/codec.h"

/* Takes the first off *rest. False: there is none. */
static inline bool text_list_next(struct slice *rest, struct slice *ret_text)
{
    struct dec dec = dec_of(*rest);
    *ret_text = dec_bytes(&dec);
    *rest = dec.failed ? SLICE_EMPTY : slice_skip(*rest, rest->len - dec_left(&dec));
    return !dec.failed;
}

static inline bool text_pair_next(struct slice *rest, struct slice *ret_name, struct slice *ret_value)
{
    return text_list_next(rest, ret_name) && text_list_next(rest, ret_value);
}

static inline void text_pair_add(struct enc *list, struct slice name, struct slice value)
{
    enc_bytes(list, name);
    enc_bytes(list, value);
}

static inline size_t text_list_count(struct slice list)
{
    size_t count = 0;
    for (struct slice text; text_list_next(&list, &text);) {
        count++;
    }
    return count;
}

#endif
