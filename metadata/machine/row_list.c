#include "metadata/machine/row_list.h"

void row_list_init(struct row_list *list)
{
    *list = (struct row_list){ .random = 0 };
    arena_init(&list->arena, SIZE_MAX); /* the owner watches used_bytes */
}

void row_list_done(struct row_list *list)
{
    arena_done(&list->arena);
}

/* A fixed sequence is enough: the shape of the list affects only its speed. */
static unsigned level_count_draw(struct row_list *list)
{
    list->random = list->random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    unsigned count = 1;
    for (uint64_t bits = list->random; count < ROW_LIST_LEVELS && bits >> 62 == 0; bits <<= 2) {
        count++;
    }
    return count;
}

static bool is_before(const struct listed_row *row, struct slice key)
{
    return row != NULL && slice_compare(row->key, key) < 0;
}

static struct listed_row *row_find_or_add(struct row_list *list, struct slice key)
{
    struct listed_row **links[ROW_LIST_LEVELS];
    struct listed_row **next = list->first;
    for (unsigned level = ROW_LIST_LEVELS; level-- > 0;) {
        while (is_before(next[level], key)) {
            next = next[level]->next;
        }
        links[level] = &next[level];
    }
    if (next[0] != NULL && slice_equal(next[0]->key, key)) {
        return next[0];
    }
    const unsigned level_count = level_count_draw(list);
    struct listed_row *row = arena_alloc(&list->arena, sizeof(*row) + level_count * sizeof(struct listed_row *));
    row->key = key;
    for (unsigned level = 0; level < level_count; level++) {
        row->next[level] = *links[level];
        *links[level] = row;
    }
    return row;
}

void row_list_put(struct row_list *list, struct slice key, const struct slice *value)
{
    struct listed_row *row = row_find_or_add(list, key);
    row->value = value != NULL ? *value : SLICE_EMPTY;
    row->is_absent = value == NULL;
}

const struct listed_row *row_list_seek(const struct row_list *list, struct slice key)
{
    struct listed_row *const *next = list->first;
    for (unsigned level = ROW_LIST_LEVELS; level-- > 0;) {
        while (is_before(next[level], key)) {
            next = next[level]->next;
        }
    }
    return next[0];
}

const struct listed_row *row_list_find(const struct row_list *list, struct slice key)
{
    const struct listed_row *row = row_list_seek(list, key);
    return row != NULL && slice_equal(row->key, key) ? row : NULL;
}
