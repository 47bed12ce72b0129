#include "gateway/handlers/archive_selection.h"

#include "gateway/s3/s3_name.h"
#include "gateway/s3/s3_uri.h"

#include <stdlib.h>

#define FIELD "name="

static struct slice field_next(struct slice *rest)
{
    const uint8_t *end = memchr(rest->data, '&', rest->len);
    const struct slice field = slice_of(rest->data, end != NULL ? (size_t)(end - rest->data) : rest->len);
    *rest = slice_skip(*rest, field.len + (end != NULL));
    return field;
}

static size_t fields_count(struct slice form)
{
    size_t count = 0;
    for (; form.len > 0; count++) {
        (void)field_next(&form);
    }
    return count;
}

/* Browsers end a form of the type text/plain with a line break. */
static struct slice without_line_break(struct slice form)
{
    while (form.len > 0 && (form.data[form.len - 1] == '\r' || form.data[form.len - 1] == '\n')) {
        form.len--;
    }
    return form;
}

static bool name_read(struct arena *arena, struct slice field, size_t prefix_bytes, struct slice *ret_name)
{
    uint8_t *name = slice_starts(field, slice_str(FIELD)) ? arena_alloc(arena, field.len) : NULL;
    size_t len = 0;
    if (name == NULL || !s3_uri_decode(slice_skip(field, strlen(FIELD)), true, name, &len)) {
        return false;
    }
    *ret_name = slice_of(name, len);
    return prefix_bytes + len > 0 && prefix_bytes + len <= S3_KEY_BYTES_MAX && s3_utf8_valid(*ret_name);
}

static int names_compare(const void *left, const void *right)
{
    return slice_compare(*(const struct slice *)left, *(const struct slice *)right);
}

/* In the order of keys, everything inside a folder directly follows that folder. */
static void overlaps_drop(struct archive_selection *selection)
{
    size_t kept_count = 1;
    for (size_t i = 1; i < selection->count; i++) {
        const struct slice name = selection->names[i], last = selection->names[kept_count - 1];
        const bool is_covered = archive_name_is_folder(last) ? slice_starts(name, last) : slice_equal(name, last);
        if (!is_covered) {
            selection->names[kept_count++] = name;
        }
    }
    selection->count = kept_count;
}

enum s3_error archive_selection_read(struct arena *arena, struct slice form, size_t prefix_bytes, struct archive_selection *ret,
                                     struct s3_error_info *err)
{
    struct slice rest = without_line_break(form);
    const size_t count = fields_count(rest);
    struct slice *names = count > 0 && count <= ARCHIVE_SELECTION_NAMES_MAX ? arena_alloc(arena, count * sizeof(*names)) : NULL;
    if (names == NULL) {
        return s3_fail(err, S3_ERROR_INVALID_ARGUMENT, "The selection for an archive must have 1 to 50,000 names.");
    }
    for (size_t i = 0; i < count; i++) {
        if (!name_read(arena, field_next(&rest), prefix_bytes, &names[i])) {
            return s3_fail(err, S3_ERROR_INVALID_ARGUMENT,
                           "Each field must be name=NAME, in percent-encoded UTF-8, and a key must have 1 to 1,024 bytes.");
        }
    }
    qsort(names, count, sizeof(*names), names_compare);
    *ret = (struct archive_selection){ names, count };
    overlaps_drop(ret);
    return S3_ERROR_NONE;
}
