#include "tools/cli/objects/rule_document.h"

#include "common/base/checksum.h"
#include "common/base/mem.h"
#include "gateway/s3/documents/s3_xml_write.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"

struct document {
    const struct rule_kind *kind;
    const struct command_call *call;
    struct s3_session *session;
    struct object_url url;
    struct s3_call fetched; /* owns the rules */
    const struct s3_xml_node *first_rule;
};

/* The caller ends document->fetched, also after an error. */
static enum errc document_get(struct document *document, struct error *e)
{
    const struct rule_kind *kind = document->kind;
    struct s3_xml_node *root;
    if (object_url_parse_bucket(document->call->arguments[0], &document->url, e) != ERRC_OK) {
        return e->code;
    }
    s3_call_for_setting(&document->fetched, "GET", document->url.bucket, kind->setting);
    if (s3_session_run_xml(document->session, &document->fetched, kind->root_element, &root, e) == ERRC_OK) {
        document->first_rule = root->child;
    } else if (kind->absent_code != NULL && s3_call_has_code(&document->fetched, kind->absent_code)) {
        error_clear(e);
    }
    return e->code;
}

/* Returns the number of existing rules that it has written. */
static size_t document_write(const struct document *document, const struct s3_xml_node *removed, struct slice added, struct enc *out)
{
    size_t kept_count = 0;
    s3_xml_root(out, document->kind->root_element);
    for (const struct s3_xml_node *rule = document->first_rule; rule != NULL; rule = rule->next) {
        if (rule != removed) {
            s3_xml_node_write(out, rule);
            kept_count++;
        }
    }
    enc_raw(out, added.data, added.len);
    s3_xml_close(out, document->kind->root_element);
    return kept_count;
}

static enum errc document_put(const struct document *document, const struct s3_xml_node *removed, struct slice added, struct error *e)
{
    const struct rule_kind *kind = document->kind;
    struct enc body = ENC_INIT;
    const bool keeps_rules = document_write(document, removed, added, &body) > 0;
    const bool deletes = !keeps_rules && added.len == 0 && kind->absent_code != NULL;
    struct s3_call request;
    s3_call_for_setting(&request, deletes ? "DELETE" : "PUT", document->url.bucket, kind->setting);
    request.body = deletes ? SLICE_EMPTY : enc_slice(&body);
    if (keeps_rules && kind->kept_header != NULL && s3_call_answer_header(&document->fetched, kind->kept_header).len > 0) {
        s3_call_header(&request, kind->kept_header, s3_call_answer_header(&document->fetched, kind->kept_header));
    }
    if (removed != NULL && kind->removal_header != NULL) {
        s3_call_header(&request, kind->removal_header, slice_str("true"));
    }
    enum errc rc = keeps_rules && kind->rewrite_check != NULL ? kind->rewrite_check(document->call, document->url.bucket, e) : ERRC_OK;
    if (rc == ERRC_OK) {
        rc = s3_session_run(document->session, &request, e);
    }
    s3_call_end(&request);
    enc_free(&body);
    return rc;
}

static const struct s3_xml_node *rule_find(const struct document *document, const char *id)
{
    const struct s3_xml_node *rule = document->first_rule;
    while (rule != NULL && !slice_equal_str(s3_xml_child_text(rule, document->kind->id_element), id)) {
        rule = rule->next;
    }
    return rule;
}

/* ---- list ---- */

static json_t *text_json(struct slice text)
{
    return json_stringn(text.len > 0 ? (const char *)text.data : "", text.len);
}

/* The parser's limit on depth bounds the recursion. */
static void settings_collect(const struct s3_xml_node *node, const char *path, json_t *settings)
{
    if (node->child == NULL) {
        (void)json_array_append_new(settings, json_pack("{s:s,s:o}", "name", path, "value", text_json(node->text)));
    }
    for (const struct s3_xml_node *child = node->child; child != NULL; child = child->next) {
        char *longer = mem_format("%s.%s", path, child->name);
        settings_collect(child, longer, settings);
        mem_free(longer);
    }
}

static json_t *rule_json(const struct rule_kind *kind, const struct s3_xml_node *rule)
{
    json_t *settings = json_array();
    for (const struct s3_xml_node *node = rule->child; node != NULL; node = node->next) {
        if (strcmp(node->name, kind->id_element) != 0) {
            settings_collect(node, node->name, settings);
        }
    }
    return json_pack("{s:o,s:o}", "id", text_json(s3_xml_child_text(rule, kind->id_element)), "settings", settings);
}

static void format_rules(const json_t *json)
{
    const json_t *rules = json_object_get(json, "rules");
    if (json_array_size(rules) == 0) {
        (void)printf("The bucket %s has no such rules.\n", format_text(json, "bucket"));
    }
    for (size_t i = 0; i < json_array_size(rules); i++) {
        const json_t *rule = json_array_get(rules, i), *settings = json_object_get(rule, "settings");
        (void)puts(format_text(rule, "id"));
        for (size_t j = 0; j < json_array_size(settings); j++) {
            const json_t *setting = json_array_get(settings, j);
            const char *value = format_text(setting, "value");
            (void)printf("  %s: %s\n", format_text(setting, "name"), value[0] != '\0' ? value : "(empty)");
        }
    }
}

enum errc rule_document_list(const struct rule_kind *kind, const struct command_call *call, struct s3_session *session, struct error *e)
{
    struct document document = { .kind = kind, .call = call, .session = session };
    const enum errc rc = document_get(&document, e);
    if (rc == ERRC_OK) {
        json_t *rules = json_array();
        for (const struct s3_xml_node *rule = document.first_rule; rule != NULL; rule = rule->next) {
            (void)json_array_append_new(rules, rule_json(kind, rule));
        }
        (void)admin_answer_print(call, json_pack("{s:s,s:o}", "bucket", document.url.bucket, "rules", rules), format_rules);
    }
    s3_call_end(&document.fetched);
    return rc;
}

/* ---- add and remove ---- */

static void format_change(const json_t *json)
{
    (void)printf("Rule %s of the bucket %s: %s.\n", format_text(json, "id"), format_text(json, "bucket"), format_text(json, "result"));
}

static enum errc change_print(const struct document *document, const char *id, const char *result)
{
    json_t *change = json_pack("{s:s,s:s,s:s}", "bucket", document->url.bucket, "id", id, "result", result);
    (void)admin_answer_print(document->call, change, format_change);
    return ERRC_OK;
}

static enum errc rule_add(const struct document *document, const char *id, struct slice rule, struct error *e)
{
    const struct s3_xml_node *existing = rule_find(document, id);
    if (existing == NULL) {
        return document_put(document, NULL, rule, e) == ERRC_OK ? change_print(document, id, "added") : e->code;
    }
    struct enc stored = ENC_INIT;
    s3_xml_node_write(&stored, existing);
    const bool is_same = slice_equal(enc_slice(&stored), rule);
    enc_free(&stored);
    if (!is_same) {
        return error_set(e, ERRC_EXISTS, "a different rule has the ID '%.100s': remove it first, or choose another --id", id);
    }
    return change_print(document, id, "unchanged");
}

/* An empty --prefix is usually an unset shell variable, and would select the whole bucket. */
static enum errc values_check(const struct command_call *call, struct error *e)
{
    for (unsigned i = 0; i < call->given_count; i++) {
        const struct command_given *given = &call->given[i];
        if (given->option->value[0] != '\0' && (!s3_key_valid(slice_str(given->value)) || !object_key_fits_xml(given->value))) {
            return error_set(e, ERRC_INVALID, "%s must be 1 to 1024 bytes of UTF-8 text without control characters", given->option->name);
        }
    }
    return ERRC_OK;
}

enum errc rule_document_add(const struct rule_kind *kind, const struct command_call *call, struct s3_session *session,
                            struct slice settings, struct error *e)
{
    if (values_check(call, e) != ERRC_OK) {
        return e->code;
    }
    char derived_id[sizeof("rule-12345678")];
    (void)snprintf(derived_id, sizeof(derived_id), "rule-%08x", crc32_ieee_update(0, settings.data, settings.len));
    const char *id = command_has(call, "--id") ? command_value(call, "--id") : derived_id;
    struct enc rule = ENC_INIT;
    s3_xml_open(&rule, kind->rule_element);
    s3_xml_element_str(&rule, kind->id_element, id);
    enc_raw(&rule, settings.data, settings.len);
    s3_xml_close(&rule, kind->rule_element);

    struct document document = { .kind = kind, .call = call, .session = session };
    enum errc rc = document_get(&document, e);
    if (rc == ERRC_OK) {
        rc = rule_add(&document, id, enc_slice(&rule), e);
    }
    s3_call_end(&document.fetched);
    enc_free(&rule);
    return rc;
}

static enum errc rule_remove(const struct document *document, const char *id, struct error *e)
{
    const struct s3_xml_node *rule = rule_find(document, id);
    if (rule == NULL) {
        return error_set(e, ERRC_NOT_FOUND, "the bucket '%s' has no rule with the ID '%.100s'", document->url.bucket, id);
    }
    return document_put(document, rule, SLICE_EMPTY, e) == ERRC_OK ? change_print(document, id, "removed") : e->code;
}

enum errc rule_document_remove(const struct rule_kind *kind, const struct command_call *call, struct s3_session *session, struct error *e)
{
    struct document document = { .kind = kind, .call = call, .session = session };
    enum errc rc = document_get(&document, e);
    if (rc == ERRC_OK) {
        rc = rule_remove(&document, call->arguments[1], e);
    }
    s3_call_end(&document.fetched);
    return rc;
}
