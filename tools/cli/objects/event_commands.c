/* `cairn event` */
#include "common/base/mem.h"
#include "gateway/s3/documents/s3_xml_write.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/objects/rule_document.h"

static const struct rule_kind event_rules = {
    .setting = "notification",
    .root_element = "NotificationConfiguration",
    .rule_element = "QueueConfiguration",
    .id_element = "Id",
    .removal_header = "x-amz-skip-destination-validation", /* the other rules' targets need no new test event */
};

static enum errc event_write(struct slice word, struct enc *out, struct error *e)
{
    static const struct {
        const char *word, *event;
    } shorthands[] = { { "put", "s3:ObjectCreated:*" }, { "delete", "s3:ObjectRemoved:*" }, { "get", "s3:ObjectAccessed:*" } };
    for (size_t i = 0; i < sizeof(shorthands) / sizeof(shorthands[0]); i++) {
        if (slice_equal_str(word, shorthands[i].word)) {
            s3_xml_element_str(out, "Event", shorthands[i].event);
            return ERRC_OK;
        }
    }
    if (!slice_starts(word, slice_str("s3:"))) {
        return error_set(e, ERRC_INVALID, "--events takes put, delete, get, or S3 names such as s3:ObjectTagging:*, with commas between");
    }
    s3_xml_element(out, "Event", word);
    return ERRC_OK;
}

static void filter_rule_write(const char *name, const char *value, struct enc *out)
{
    if (value == NULL) {
        return;
    }
    s3_xml_open(out, "FilterRule");
    s3_xml_element_str(out, "Name", name);
    s3_xml_element_str(out, "Value", value);
    s3_xml_close(out, "FilterRule");
}

static enum errc settings_write(const struct command_call *call, struct enc *out, struct error *e)
{
    /* This form of ARN does not need the target's kind, which only operators can look up. */
    const char *target = command_value(call, "--target");
    char *arn = mem_format("%s%s", strchr(target, ':') == NULL ? "arn:aws:sqs:::" : "", target);
    s3_xml_element_str(out, "Queue", arn);
    mem_free(arn);
    for (struct slice rest = slice_str(command_has(call, "--events") ? command_value(call, "--events") : "put,delete"); rest.len > 0;) {
        if (event_write(s3_xml_strip(command_list_take(&rest, ',')), out, e) != ERRC_OK) {
            return e->code;
        }
    }
    if (command_has(call, "--prefix") || command_has(call, "--suffix")) {
        s3_xml_raw(out, "<Filter><S3Key>");
        filter_rule_write("Prefix", command_value(call, "--prefix"), out);
        filter_rule_write("Suffix", command_value(call, "--suffix"), out);
        s3_xml_raw(out, "</S3Key></Filter>");
    }
    return ERRC_OK;
}

static enum errc event_run(const struct command_call *call, struct s3_session *session, struct error *e)
{
    if (command_is(call, "list")) {
        return rule_document_list(&event_rules, call, session, e);
    }
    if (command_is(call, "remove")) {
        return rule_document_remove(&event_rules, call, session, e);
    }
    struct enc settings = ENC_INIT;
    enum errc rc = settings_write(call, &settings, e);
    if (rc == ERRC_OK) {
        rc = rule_document_add(&event_rules, call, session, enc_slice(&settings), e);
    }
    enc_free(&settings);
    return rc;
}

int event_rule_command(const struct command_call *call)
{
    return s3_session_command(call, event_run);
}
