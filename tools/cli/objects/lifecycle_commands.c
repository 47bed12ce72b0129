/* `cairn lifecycle add`, `list BUCKET` and `remove` */
#include "common/base/duration.h"
#include "common/base/mem.h"
#include "gateway/s3/documents/s3_xml_write.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/objects/rule_document.h"

#define DAY_SECONDS UINT64_C(86400)

static const struct action {
    const char *option, *element, *days_element;
    bool has_class;
} actions[] = {
    { "--expire", "Expiration", "Days", false },
    { "--transition", "Transition", "Days", true },
    { "--expire-noncurrent", "NoncurrentVersionExpiration", "NoncurrentDays", false },
    { "--abort-uploads", "AbortIncompleteMultipartUpload", "DaysAfterInitiation", false },
};

/* Storing rules again activates those that are asleep. Only operators can see that state; other users act like any S3 client. */
static enum errc asleep_check(const struct command_call *call, const char *bucket, struct error *e)
{
    json_t *shown = NULL;
    char *target = mem_format("/admin/v1/buckets/show?name=%s", bucket);
    const bool is_known =
        call->connection.admin_count > 0 && admin_request(&call->connection, "GET", target, NULL, &shown, NULL) == ERRC_OK;
    const json_t *rules = json_object_get(shown, "lifecycle_rules");
    const bool is_asleep = is_known && (strcmp(format_text(rules, "state"), "asleep") == 0 || format_flag(rules, "transitions_asleep"));
    json_decref(shown);
    mem_free(target);
    if (is_asleep) {
        return error_set(e, ERRC_CONFLICT,
                         "the bucket has rules that are asleep, and this change would activate them: check them with "
                         "'cairn lifecycle preview', then run 'cairn lifecycle start' or replace them with an S3 client");
    }
    return ERRC_OK;
}

static const struct rule_kind lifecycle_rules = {
    .setting = "lifecycle",
    .root_element = "LifecycleConfiguration",
    .rule_element = "Rule",
    .id_element = "ID",
    .absent_code = "NoSuchLifecycleConfiguration",
    .kept_header = "x-amz-transition-default-minimum-object-size",
    .rewrite_check = asleep_check,
};

static enum errc action_write(const struct command_call *call, const struct action *action, struct enc *out, struct error *e)
{
    const uint64_t seconds = duration_seconds(command_value(call, action->option), INT32_MAX * DAY_SECONDS);
    if (seconds == 0 || seconds % DAY_SECONDS != 0) {
        return error_set(e, ERRC_INVALID, "%s must be a whole number of days, such as 30d", action->option);
    }
    s3_xml_open(out, action->element);
    s3_xml_element_u64(out, action->days_element, seconds / DAY_SECONDS);
    if (action->has_class) {
        s3_xml_element_str(out, "StorageClass", command_value(call, "--storage-class"));
    }
    s3_xml_close(out, action->element);
    return ERRC_OK;
}

static enum errc settings_write(const struct command_call *call, struct enc *out, struct error *e)
{
    if (command_has(call, "--transition") != command_has(call, "--storage-class")) {
        return error_set(e, ERRC_INVALID, "--transition and --storage-class must be given together");
    }
    s3_xml_open(out, "Filter");
    if (command_has(call, "--prefix")) {
        s3_xml_element_str(out, "Prefix", command_value(call, "--prefix"));
    }
    s3_xml_close(out, "Filter");
    s3_xml_element_str(out, "Status", "Enabled");
    const size_t len_without_actions = out->len;
    for (size_t i = 0; i < sizeof(actions) / sizeof(actions[0]); i++) {
        if (command_has(call, actions[i].option) && action_write(call, &actions[i], out, e) != ERRC_OK) {
            return e->code;
        }
    }
    if (out->len == len_without_actions) {
        return error_set(e, ERRC_INVALID, "a rule needs --expire, --expire-noncurrent, --abort-uploads or --transition");
    }
    return ERRC_OK;
}

static enum errc lifecycle_run(const struct command_call *call, struct s3_session *session, struct error *e)
{
    if (command_is(call, "remove")) {
        return rule_document_remove(&lifecycle_rules, call, session, e);
    }
    if (!command_is(call, "add")) {
        return rule_document_list(&lifecycle_rules, call, session, e);
    }
    struct enc settings = ENC_INIT;
    enum errc rc = settings_write(call, &settings, e);
    if (rc == ERRC_OK) {
        rc = rule_document_add(&lifecycle_rules, call, session, enc_slice(&settings), e);
    }
    enc_free(&settings);
    return rc;
}

int lifecycle_rule_command(const struct command_call *call)
{
    return s3_session_command(call, lifecycle_run);
}
