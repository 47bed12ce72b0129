#include "features/migration/buckets/held_rules.h"

#include "common/base/digest.h"
#include "gateway/s3/documents/s3_documents.h"

#define MARK_BYTES  8
#define ARENA_BYTES (32u << 20)
#define FIRST_LINE  "all_storage_classes_128K\n" /* the default of the header that is stored with the document */

static void mark_make(const struct s3_xml_node *rule, uint8_t ret_mark[SHA256_BYTES])
{
    const struct slice id = s3_xml_child_text(rule, "ID");
    sha256_once(id.data, id.len, ret_mark);
}

static bool is_held(const struct s3_xml_node *rule, struct slice held)
{
    uint8_t mark[SHA256_BYTES];
    mark_make(rule, mark);
    for (size_t at = 0; at + MARK_BYTES <= held.len; at += MARK_BYTES) {
        if (memcmp(held.data + at, mark, MARK_BYTES) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns whether that is a change. */
static bool status_set(struct s3_xml_node *rule, const char *text)
{
    struct s3_xml_node *status = s3_xml_child(rule, "Status");
    const bool changes = !slice_equal_str(status->text, text);
    status->text = slice_str(text);
    return changes;
}

void held_rules_disable(struct s3_xml_node *root, struct enc *stored, struct enc *held)
{
    for (struct s3_xml_node *rule = root->child; rule != NULL; rule = rule->next) {
        if (status_set(rule, "Disabled")) {
            uint8_t mark[SHA256_BYTES];
            mark_make(rule, mark);
            enc_raw(held, mark, MARK_BYTES);
        }
    }
    enc_format(stored, FIRST_LINE);
    s3_xml_tree_write(stored, root);
}

static bool held_status_set(struct slice stored, struct slice held, const char *status, struct enc *out)
{
    const uint8_t *line_end = stored.len > 0 ? memchr(stored.data, '\n', stored.len) : NULL;
    if (line_end == NULL) {
        return false;
    }
    const size_t line_bytes = (size_t)(line_end - stored.data) + 1;
    struct s3_error_info err = S3_ERROR_INFO_INIT;
    struct s3_xml_node *root;
    struct arena arena;
    bool changes = false;
    arena_init(&arena, ARENA_BYTES);
    if (s3_document_read(&arena, slice_skip(stored, line_bytes), S3_XML_BYTES_MAX, &s3_document_lifecycle, &root, &err) == S3_ERROR_NONE) {
        for (struct s3_xml_node *rule = root->child; rule != NULL; rule = rule->next) {
            changes |= is_held(rule, held) && status_set(rule, status);
        }
        enc_raw(out, stored.data, line_bytes);
        s3_xml_tree_write(out, root);
    }
    arena_done(&arena);
    return changes;
}

bool held_rules_enable(struct slice stored, struct slice held, struct enc *out)
{
    return held_status_set(stored, held, "Enabled", out);
}

bool held_rules_disable_again(struct slice stored, struct slice held, struct enc *out)
{
    return held_status_set(stored, held, "Disabled", out);
}
