#include "metadata/log/index_names.h"

#include "common/base/mem.h"

#include <stdlib.h>
#include <string.h>

#define INDEX_DIGITS 16

struct listing {
    const char *prefix;
    struct index_names *names;
    size_t capacity;
};

static void name_visit(void *data, const char *name)
{
    struct listing *listing = data;
    struct index_names *names = listing->names;
    const size_t len = strlen(listing->prefix);
    if (strncmp(name, listing->prefix, len) != 0 || strspn(name + len, "0123456789abcdef") != INDEX_DIGITS ||
        name[len + INDEX_DIGITS] != '\0') {
        return;
    }
    if (names->count == listing->capacity) {
        listing->capacity = 2 * listing->capacity + 16;
        names->indexes = mem_realloc(names->indexes, listing->capacity * sizeof(*names->indexes));
    }
    names->indexes[names->count++] = strtoull(name + len, NULL, 16);
}

static int index_compare(const void *a, const void *b)
{
    const uint64_t *left = a, *right = b;
    return (*left > *right) - (*left < *right);
}

enum errc index_names_list(struct env *env, const char *dir, const char *prefix, struct index_names *ret_names, struct error *e)
{
    struct listing listing = { prefix, ret_names, 0 };
    *ret_names = (struct index_names){ .count = 0 };
    const enum errc rc = env->vt->list(env, dir, name_visit, &listing, e);
    if (rc != ERRC_OK) {
        index_names_free(ret_names);
    } else if (ret_names->count > 0) {
        qsort(ret_names->indexes, ret_names->count, sizeof(*ret_names->indexes), index_compare);
    }
    return rc;
}

void index_names_free(struct index_names *names)
{
    mem_free(names->indexes);
    *names = (struct index_names){ .count = 0 };
}

char *index_names_path(const char *dir, const char *prefix, uint64_t index)
{
    return mem_format("%s/%s%016llx", dir, prefix, (unsigned long long)index);
}
