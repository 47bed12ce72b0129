#include "features/identity/iam/iam_statement.h"

/* By the address of the name: inline policies of different holders may have the same one. */
bool iam_statement_is_of(const struct access_ground *ground, const struct policy *policy)
{
    return policy != NULL && policy_name(policy).data == ground->policy.data;
}

static bool inline_find(const struct identity *holder, const struct access_ground *ground, struct iam_policy_source *ret)
{
    for (uint32_t i = 0; holder != NULL && i < holder->inline_count; i++) {
        if (iam_statement_is_of(ground, identity_entry_of(holder)->inlines[i])) {
            *ret = (struct iam_policy_source){ .type = identity_kind_text(holder->kind),
                                               .text = holder->inlines[i].text,
                                               .holder = identity_short_name(holder->name) };
            return true;
        }
    }
    return false;
}

struct iam_policy_source iam_statement_source(struct iam_call *call, const struct identity *holder, const struct access_ground *ground)
{
    struct iam_policy_source source = { .type = "none" };
    if (ground->by == ACCESS_BY_BUCKET_POLICY) {
        return (struct iam_policy_source){ .type = "resource" };
    }
    if (holder == NULL || inline_find(holder, ground, &source)) {
        return source;
    }
    for (uint32_t i = 0; i < holder->group_count; i++) {
        if (inline_find(identity_set_find(call->set, IDENTITY_GROUP, holder->groups[i]), ground, &source)) {
            return source;
        }
    }
    const struct identity *managed = identity_set_find(call->set, IDENTITY_POLICY, ground->policy);
    if (managed != NULL) {
        source.type = managed->canned ? "aws-managed" : "user-managed";
        source.text = iam_is_visible(call, managed) ? managed->text : SLICE_EMPTY;
    }
    return source;
}

static void position_write(struct enc *out, const char *element, size_t line, size_t column)
{
    s3_xml_open(out, element);
    s3_xml_element_u64(out, "Line", line);
    s3_xml_element_u64(out, "Column", column);
    s3_xml_close(out, element);
}

/* The text is a valid policy, so the objects directly inside it are its statements. A position is the one after the brace. */
static void positions_write(struct enc *out, struct slice text, size_t wanted)
{
    enum { BETWEEN, IN_STRING, IN_ESCAPE } state = BETWEEN;
    size_t line = 1, column = 1, depth = 0, statement = 0;
    for (size_t i = 0; i < text.len; i++) {
        const uint8_t byte = text.data[i];
        column += (byte & 0xc0) != 0x80;
        if (byte == '\n') {
            line++;
            column = 1;
        } else if (state == IN_ESCAPE) {
            state = IN_STRING;
        } else if (byte == '\\') {
            state = IN_ESCAPE;
        } else if (byte == '"') {
            state = state == BETWEEN ? IN_STRING : BETWEEN;
        } else if (state == BETWEEN && byte == '{') {
            depth++;
            statement += depth == 2;
            if (depth == 2 && statement == wanted) {
                position_write(out, "StartPosition", line, column);
            }
        } else if (state == BETWEEN && byte == '}') {
            depth--;
            if (depth == 1 && statement == wanted) {
                position_write(out, "EndPosition", line, column);
                return;
            }
        }
    }
}

void iam_statement_write(struct enc *out, const struct access_ground *ground, struct iam_policy_source source)
{
    const bool is_of_bucket = ground->by == ACCESS_BY_BUCKET_POLICY;
    s3_xml_open(out, "member");
    s3_xml_element(out, "SourcePolicyId", is_of_bucket ? slice_str("ResourcePolicy") : identity_short_name(ground->policy));
    s3_xml_element_str(out, "SourcePolicyType", source.type);
    positions_write(out, source.text, ground->statement);
    /* AWS lacks these two elements, and its SDKs skip them. The console needs them to find the statement's text. */
    if (is_of_bucket || source.text.len > 0) {
        s3_xml_element_u64(out, "StatementNumber", ground->statement);
    }
    if (source.holder.len > 0) {
        s3_xml_element(out, "SourcePolicyHolder", source.holder);
    }
    s3_xml_close(out, "member");
}
