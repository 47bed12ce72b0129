#include "features/kms/key_copy_set.h"

#include "common/base/mem.h"

#include <string.h>

/* Of the first copy whose name is not less. */
static size_t index_of(const struct key_copy_set *set, struct slice name)
{
    size_t low = 0;
    for (size_t high = set->count; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (slice_compare(set->copies[middle].name, name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

const struct key_copy *key_copy_set_find(const struct key_copy_set *set, struct slice name)
{
    size_t index = index_of(set, name);
    return index < set->count && slice_equal(set->copies[index].name, name) ? &set->copies[index] : NULL;
}

/* Name and record share one allocation. */
static void copy_free(const struct key_copy *copy)
{
    mem_free((void *)copy->name.data);
}

void key_copy_set_add(struct key_copy_set *set, const struct key_copy *copy)
{
    const struct key_copy *known = key_copy_set_find(set, copy->name);
    size_t index = index_of(set, copy->name);
    if (known != NULL && known->revision >= copy->revision) {
        return;
    }
    uint8_t *bytes = mem_zalloc(copy->name.len + 1 + copy->record.len);
    uint8_t *record = bytes + copy->name.len + 1;
    memcpy(bytes, copy->name.data, copy->name.len);
    if (copy->record.len > 0) {
        memcpy(record, copy->record.data, copy->record.len);
    }
    if (known != NULL) {
        copy_free(known);
    } else {
        set->copies = mem_realloc(set->copies, (set->count + 1) * sizeof(*set->copies));
        memmove(&set->copies[index + 1], &set->copies[index], (set->count++ - index) * sizeof(*set->copies));
    }
    set->copies[index] = (struct key_copy){ slice_of(bytes, copy->name.len), copy->revision, slice_of(record, copy->record.len) };
}

void key_copy_set_free(struct key_copy_set *set)
{
    for (size_t i = 0; i < set->count; i++) {
        copy_free(&set->copies[i]);
    }
    mem_free(set->copies);
    *set = (struct key_copy_set){ .count = 0 };
}
