#include "features/identity/iam/iam_page.h"

#include "features/identity/iam/iam_shapes.h"

#define ITEMS_USUAL 100
#define ITEMS_MAX 1000
#define MARKER_CHARACTERS_MAX 320
#define PAGE_BYTES_MAX (1u << 20) /* a page ends early: 1,000 roles may have 60 MB of trust policies */

bool iam_page_begin(struct iam_call *call, struct iam_page *ret_page)
{
    const char *marker, *prefix;
    *ret_page = (struct iam_page){ .call = call, .left = ITEMS_USUAL };
    if (!query_number(call->query, "MaxItems", 1, ITEMS_MAX, &ret_page->left) ||
        !query_text_check(call->query, "Marker", 0, MARKER_CHARACTERS_MAX, NULL, &marker) ||
        !query_text_check(call->query, "PathPrefix", 0, IDENTITY_PATH_BYTES_MAX, NULL, &prefix)) {
        return false;
    }
    ret_page->marker = slice_str(marker != NULL ? marker : "");
    ret_page->path_prefix = slice_str(prefix != NULL ? prefix : "/");
    return slice_starts(ret_page->path_prefix, slice_str("/")) ||
           query_fail(call->query, 400, "ValidationError", "PathPrefix must begin with a slash");
}

bool iam_page_has_path(const struct iam_page *page, const struct identity *identity)
{
    return slice_starts(iam_path(identity), page->path_prefix);
}

bool iam_page_takes(struct iam_page *page, struct slice key)
{
    if (page->left == 0 || page->call->out->len > PAGE_BYTES_MAX) {
        page->is_truncated = true;
        return false;
    }
    page->left--;
    page->marker = arena_copy(&page->call->query->arena, key);
    return true;
}

size_t iam_page_next(const struct iam_page *page, const struct slice *keys, size_t count)
{
    size_t least = count;
    for (size_t i = 0; i < count; i++) {
        if (slice_compare(keys[i], page->marker) > 0 && (least == count || slice_compare(keys[i], keys[least]) < 0)) {
            least = i;
        }
    }
    return least;
}

static bool on_record(void *data, const struct identity *identity)
{
    struct iam_page *page = data;
    char key[IDENTITY_RECORD_NAME_BYTES];
    identity_record_name(identity->kind, identity->name, key);
    if (iam_is_visible(page->call, identity) && iam_page_has_path(page, identity) && (page->fits == NULL || page->fits(page, identity)) &&
        iam_page_takes(page, slice_str(key))) {
        page->write(page, identity);
    }
    return !page->is_truncated;
}

void iam_page_walk(struct iam_page *page, struct identity_term term)
{
    if (!page->is_truncated) {
        (void)identity_set_walk(page->call->set, term, page->marker, on_record, page);
    }
}

bool iam_page_end(struct iam_page *page)
{
    s3_xml_element_bool(page->call->out, "IsTruncated", page->is_truncated);
    if (page->is_truncated) {
        s3_xml_element(page->call->out, "Marker", page->marker);
    }
    return true;
}

bool iam_page_of_keys(struct iam_call *call, const char *element, const struct slice *keys, size_t count,
                      void (*write)(struct iam_call *call, size_t index))
{
    struct iam_page page;
    if (!iam_page_begin(call, &page)) {
        return false;
    }
    s3_xml_open(call->out, element);
    for (size_t i; (i = iam_page_next(&page, keys, count)) < count && iam_page_takes(&page, keys[i]);) {
        s3_xml_open(call->out, "member");
        write(call, i);
        s3_xml_close(call->out, "member");
    }
    s3_xml_close(call->out, element);
    return iam_page_end(&page);
}

static bool is_of_a_list(struct iam_page *page, const struct identity *identity)
{
    (void)page;
    return identity->kind <= IDENTITY_ROLE; /* a mapping may be in a group too */
}

static void member_write(struct iam_page *page, const struct identity *identity)
{
    iam_entity_write(page->call, "member", identity, IAM_BRIEF);
}

bool iam_page_of_term(struct iam_call *call, const char *element, struct identity_term term)
{
    struct iam_page page;
    if (!iam_page_begin(call, &page)) {
        return false;
    }
    page.fits = is_of_a_list;
    page.write = member_write;
    s3_xml_open(call->out, element);
    iam_page_walk(&page, term);
    s3_xml_close(call->out, element);
    return iam_page_end(&page);
}
