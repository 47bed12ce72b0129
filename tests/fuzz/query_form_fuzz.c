/*
 * Fuzz target: the body of an IAM or STS call, and the readers of its lists, tags, numbers and texts.
 * Every accepted parameter is unique, terminated UTF-8, and every refusal has an error code.
 */
#include "features/identity/iam/query_form.h"
#include "gateway/s3/s3_uri.h"

#include <stdlib.h>

#define BODY_BYTES_MAX (128u << 10) /* as in server/s3_port/query_door.c */
#define ARENA_BYTES    (64u << 20)
#define MEMBERS_MAX    50

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void param_check(struct query_call *call, const struct s3_param *param)
{
    const char *name = (const char *)param->name.data, *text = query_text(call, name);
    uint32_t number = 0;
    if (text != (const char *)param->value.data || strlen(text) != param->value.len || !s3_utf8_valid(param->value)) {
        abort();
    }
    if (query_number(call, name, 900, 43200, &number) && (number < 900 || number > 43200)) {
        abort();
    }
    if (query_text_check(call, name, 2, 64, "+=,.@_-", &text) && (strlen(text) < 2 || strlen(text) > 64)) {
        abort();
    }
}

static void lists_check(struct query_call *call)
{
    static const char *const names[] = { "PolicyArns", "TagKeys", "ContextEntries", "ContextEntries.member.1.ContextKeyValues" };
    struct slice tags;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        size_t count = 0;
        if (query_member_count(call, names[i], MEMBERS_MAX, &count) && (count > MEMBERS_MAX || count > call->param_count)) {
            abort();
        }
    }
    (void)query_tags(call, QUERY_TAGS_OF_PRINCIPAL, &tags);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct query_call call = { .process = NULL };
    if (size > BODY_BYTES_MAX) {
        return 0;
    }
    arena_init(&call.arena, ARENA_BYTES);
    const bool is_read = query_form_read(&call, SLICE_EMPTY, slice_of(data, size));
    if (is_read != (call.code == NULL) || (is_read && call.action == NULL)) {
        abort();
    }
    for (size_t i = 0; i < call.param_count; i++) {
        param_check(&call, &call.params[i]);
    }
    lists_check(&call);
    enc_free(&call.context);
    arena_done(&call.arena);
    return 0;
}
