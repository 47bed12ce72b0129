#include "features/identity/iam/iam_tags.h"

#include "features/identity/iam/iam_page.h"
#include "gateway/access/text_list.h"

/* The target keeps its tags but those with one of the keys, and gets those that were sent. */
static bool tags_change(struct iam_call *call, const struct slice *keys, size_t count)
{
    struct enc *tags = &call->change->list;
    for (struct slice rest = call->entity->tags, name, value; text_pair_next(&rest, &name, &value);) {
        size_t i = 0;
        while (i < count && !query_tag_keys_equal(iam_tag_holder(call), keys[i], name)) {
            i++;
        }
        if (i == count) {
            text_pair_add(tags, name, value);
        }
    }
    enc_raw(tags, call->tags.data, call->tags.len);
    call->target->tags = enc_slice(tags);
    call->change->same = slice_equal(call->target->tags, call->entity->tags);
    return text_list_count(call->target->tags) <= 2 * IDENTITY_TAGS_MAX || iam_full(call, "Tags", IDENTITY_TAGS_MAX);
}

static size_t keys_of(struct slice pairs, struct slice ret_keys[IDENTITY_TAGS_MAX])
{
    size_t count = 0;
    for (struct slice value; count < IDENTITY_TAGS_MAX && text_pair_next(&pairs, &ret_keys[count], &value);) {
        count++;
    }
    return count;
}

bool iam_tag(struct iam_call *call)
{
    struct slice keys[IDENTITY_TAGS_MAX];
    return tags_change(call, keys, keys_of(call->tags, keys));
}

bool iam_untag(struct iam_call *call)
{
    struct slice keys[IDENTITY_TAGS_MAX];
    size_t count = 0;
    for (const char *key; count < IDENTITY_TAGS_MAX && (key = query_member(call->query, "TagKeys", count + 1, NULL)) != NULL;) {
        keys[count++] = slice_str(key);
    }
    return tags_change(call, keys, count);
}

static void tag_write(struct iam_call *call, size_t index)
{
    struct slice rest = call->entity->tags, name = SLICE_EMPTY, value = SLICE_EMPTY;
    for (size_t i = 0; i <= index; i++) {
        (void)text_pair_next(&rest, &name, &value); /* it has so many */
    }
    s3_xml_element(call->out, "Key", name);
    s3_xml_element(call->out, "Value", value);
}

bool iam_tag_list(struct iam_call *call)
{
    struct slice keys[IDENTITY_TAGS_MAX];
    return iam_page_of_keys(call, "Tags", keys, keys_of(call->entity->tags, keys), tag_write);
}
