#include "common/base/storage_class.h"

#include "common/base/assert.h"
#include "common/base/extent.h"

#include <stdlib.h>
#include <string.h>

#define VERSION 1

enum tier_flag { TIER_ARCHIVAL = 1, TIER_HAS_PRICE = 2 };

enum errc storage_class_code_parse(const char *text, uint8_t *ret_k, uint8_t *ret_m, struct error *e)
{
    char *end = NULL;
    unsigned long k = strtoul(text, &end, 10);
    unsigned long m = 0;
    bool ok = end != text && *end == '+' && end[1] >= '0' && end[1] <= '9';
    if (ok) {
        m = strtoul(end + 1, &end, 10);
        ok = *end == '\0';
    }
    if (!ok || k < 1 || k > CODE_K_MAX || m > CODE_M_MAX) {
        return error_set(e, ERRC_INVALID, "'%s' is not K+M with K from 1 to %d and M from 0 to %d", text, CODE_K_MAX, CODE_M_MAX);
    }
    if (m == 0 && k > 1) {
        return error_set(e, ERRC_INVALID, "'%s' has no redundancy: only 1+0, on one directory, may have no parity", text);
    }
    *ret_k = (uint8_t)k;
    *ret_m = (uint8_t)m;
    return ERRC_OK;
}

bool storage_class_name_valid(struct slice name)
{
    bool valid = name.len >= 1 && name.len <= STORAGE_CLASS_NAME_BYTES_MAX;
    for (size_t i = 0; valid && i < name.len; i++) {
        uint8_t c = name.data[i];
        valid = (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '-';
    }
    return valid;
}

/* Below, equal (0) or above `name`. */
static int compare(const struct storage_class *class, struct slice name)
{
    return slice_compare(slice_str(class->name), name);
}

const struct storage_class *storage_classes_find(const struct storage_classes *list, struct slice name)
{
    for (unsigned i = 0; i < list->count; i++) {
        if (compare(&list->classes[i], name) == 0) {
            return &list->classes[i];
        }
    }
    return NULL;
}

const struct storage_class *storage_classes_find_tier(const struct storage_classes *list, uint64_t tier)
{
    for (unsigned i = 0; i < list->count && tier != 0; i++) {
        if (list->classes[i].tier.id == tier) {
            return &list->classes[i];
        }
    }
    return NULL;
}

bool storage_classes_have_tier(const struct storage_classes *list)
{
    for (unsigned i = 0; i < list->count; i++) {
        if (storage_class_is_remote(&list->classes[i])) {
            return true;
        }
    }
    return false;
}

bool storage_tier_same_place(const struct storage_tier *a, const struct storage_tier *b)
{
    return strcmp(a->remote, b->remote) == 0 && strcmp(a->bucket, b->bucket) == 0 && strcmp(a->prefix, b->prefix) == 0;
}

static enum errc class_put(struct storage_classes *list, struct slice name, const struct storage_class *unnamed)
{
    ASSERT(storage_class_name_valid(name));
    unsigned at = 0;
    while (at < list->count && compare(&list->classes[at], name) < 0) {
        at++;
    }
    if (at == list->count || compare(&list->classes[at], name) != 0) {
        if (list->count == STORAGE_CLASSES_MAX) {
            return ERRC_LIMIT;
        }
        memmove(&list->classes[at + 1], &list->classes[at], (list->count - at) * sizeof(list->classes[0]));
        list->count++;
    }
    list->classes[at] = *unnamed;
    memcpy(list->classes[at].name, name.data, name.len);
    return ERRC_OK;
}

enum errc storage_classes_set(struct storage_classes *list, struct slice name, uint8_t k, uint8_t m, uint8_t medium)
{
    return class_put(list, name, &(struct storage_class){ .k = k, .m = m, .medium = medium });
}

enum errc storage_classes_set_tier(struct storage_classes *list, struct slice name, const struct storage_tier *tier)
{
    ASSERT(tier->id != 0);
    return class_put(list, name, &(struct storage_class){ .tier = *tier });
}

bool storage_classes_remove(struct storage_classes *list, struct slice name)
{
    for (unsigned i = 0; i < list->count; i++) {
        if (compare(&list->classes[i], name) == 0) {
            list->count--;
            memmove(&list->classes[i], &list->classes[i + 1], (list->count - i) * sizeof(list->classes[0]));
            return true;
        }
    }
    return false;
}

static void tier_encode(struct enc *enc, const struct storage_tier *tier)
{
    enc_u64(enc, tier->id);
    enc_bytes(enc, slice_str(tier->remote));
    enc_bytes(enc, slice_str(tier->bucket));
    enc_bytes(enc, slice_str(tier->prefix));
    enc_u8(enc, (uint8_t)((tier->is_archival ? TIER_ARCHIVAL : 0) | (tier->has_price ? TIER_HAS_PRICE : 0)));
    enc_uint(enc, tier->keep_deleted_ms);
    enc_uint(enc, tier->price_nanos);
}

/* Into an array that is all zero. */
static void text_decode(struct dec *dec, char *text, size_t size)
{
    const struct slice bytes = dec_bytes(dec);
    if (bytes.len > 0 && bytes.len < size) {
        memcpy(text, bytes.data, bytes.len);
    }
    dec->failed = dec->failed || strlen(text) != bytes.len;
}

static bool tier_decode(struct dec *dec, struct storage_tier *tier)
{
    tier->id = dec_u64(dec);
    text_decode(dec, tier->remote, sizeof(tier->remote));
    text_decode(dec, tier->bucket, sizeof(tier->bucket));
    text_decode(dec, tier->prefix, sizeof(tier->prefix));
    const uint8_t flags = dec_u8(dec);
    tier->is_archival = (flags & TIER_ARCHIVAL) != 0;
    tier->has_price = (flags & TIER_HAS_PRICE) != 0;
    tier->keep_deleted_ms = dec_uint(dec);
    tier->price_nanos = dec_uint(dec);
    return tier->id != 0 && flags <= (TIER_ARCHIVAL | TIER_HAS_PRICE) && tier->remote[0] != '\0' && tier->bucket[0] != '\0';
}

/* The oldest version that can hold the list. */
static uint8_t version_of(const struct storage_classes *list)
{
    bool has_medium = list->standard_medium != MEDIUM_ANY;
    for (unsigned i = 0; i < list->count; i++) {
        has_medium = has_medium || list->classes[i].medium != MEDIUM_ANY;
    }
    if (has_medium) {
        return STORAGE_CLASSES_WITH_MEDIA;
    }
    return storage_classes_have_tier(list) ? STORAGE_CLASSES_WITH_TIERS : VERSION;
}

void storage_classes_encode(struct enc *enc, const struct storage_classes *in)
{
    enc_u8(enc, version_of(in));
    medium_encode_after(enc, (uint8_t)in->count, in->standard_medium);
    for (unsigned i = 0; i < in->count; i++) {
        enc_bytes(enc, slice_str(in->classes[i].name));
        enc_u8(enc, in->classes[i].k);
        medium_encode_after(enc, in->classes[i].m, in->classes[i].medium);
        if (storage_class_is_remote(&in->classes[i])) {
            tier_encode(enc, &in->classes[i].tier);
        }
    }
}

static bool code_valid(const struct storage_class *class)
{
    return class->k >= 1 && class->k <= CODE_K_MAX && class->m <= CODE_M_MAX;
}

enum errc storage_classes_decode(struct slice bytes, struct storage_classes *ret)
{
    struct storage_classes list = { .count = 0 };
    struct dec dec = dec_of(bytes);
    uint8_t version = dec_u8(&dec);
    if (!dec.failed && version > STORAGE_CLASSES_WITH_MEDIA) {
        return ERRC_FORMAT;
    }
    uint64_t count = medium_decode_after(&dec, 0, STORAGE_CLASSES_MAX, &list.standard_medium);
    bool valid = !dec.failed;
    for (uint64_t i = 0; valid && i < count; i++) {
        struct storage_class *class = &list.classes[i];
        struct slice name = dec_bytes(&dec);
        valid = storage_class_name_valid(name) && (i == 0 || compare(&list.classes[i - 1], name) < 0);
        if (valid) {
            memcpy(class->name, name.data, name.len);
            class->k = dec_u8(&dec);
            class->m = medium_decode_after(&dec, 0, CODE_M_MAX, &class->medium);
            if (class->k == 0 && class->m == 0 && class->medium == MEDIUM_ANY) {
                valid = tier_decode(&dec, &class->tier) && storage_classes_find_tier(&list, class->tier.id) == NULL;
            } else {
                valid = code_valid(class);
            }
            list.count++;
        }
    }
    if (!valid || !dec_done(&dec) || version != version_of(&list)) {
        return ERRC_CORRUPT;
    }
    *ret = list;
    return ERRC_OK;
}
