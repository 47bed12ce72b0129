#include "gateway/s3/s3_lock.h"

#include "common/base/assert.h"
#include "gateway/s3/documents/s3_xml_schema.h"
#include "gateway/s3/documents/s3_xml_write.h"
#include "gateway/s3/s3_time.h"

#define DAYS_MAX 36500
#define YEARS_MAX 100

const char *s3_lock_mode_name(enum s3_lock_mode mode)
{
    ASSERT(mode != S3_LOCK_NONE);
    return mode == S3_LOCK_GOVERNANCE ? "GOVERNANCE" : "COMPLIANCE";
}

const char *s3_hold_name(enum s3_hold hold)
{
    ASSERT(hold != S3_HOLD_UNSET);
    return hold == S3_HOLD_ON ? "ON" : "OFF";
}

/* NONE for what is no mode. */
static enum s3_lock_mode mode_parse(struct slice text)
{
    if (slice_equal_str(text, "GOVERNANCE")) {
        return S3_LOCK_GOVERNANCE;
    }
    return slice_equal_str(text, "COMPLIANCE") ? S3_LOCK_COMPLIANCE : S3_LOCK_NONE;
}

static enum s3_hold hold_parse(struct slice text)
{
    if (slice_equal_str(text, "ON")) {
        return S3_HOLD_ON;
    }
    return slice_equal_str(text, "OFF") ? S3_HOLD_OFF : S3_HOLD_UNSET;
}

static const char past_date[] = "The retain until date must be in the future!";

static bool period_is_set(const struct s3_period *period)
{
    return period->days > 0 || period->years > 0;
}

/* Whether the parts of an event hold fit one another. */
static enum s3_error event_check(const struct s3_lock *lock, struct s3_error_info *err)
{
    if (lock->event_hold != S3_HOLD_UNSET && lock->mode == S3_LOCK_NONE) {
        return s3_fail(err, S3_ERROR_INVALID_REQUEST, "An event hold needs a retention mode: GOVERNANCE or COMPLIANCE.");
    }
    if (lock->event_hold == S3_HOLD_ON && (lock->event.days > 0) == (lock->event.years > 0)) {
        return s3_fail(err, S3_ERROR_INVALID_REQUEST, "An event hold that is ON needs one duration, in days or in years.");
    }
    if (lock->event_hold != S3_HOLD_ON && period_is_set(&lock->event)) {
        return s3_fail(err, S3_ERROR_INVALID_REQUEST,
                       "A duration is allowed only when the event hold is ON. Releasing a hold uses the duration that was set before.");
    }
    return S3_ERROR_NONE;
}

/* ---- headers ---- */

static enum s3_error hold_header(const struct s3_request *request, const char *name, const char *message, enum s3_hold *ret,
                                 struct s3_error_info *err)
{
    struct slice text;
    *ret = S3_HOLD_UNSET;
    if (s3_value_get(request, name, &text)) {
        *ret = hold_parse(text);
        return *ret != S3_HOLD_UNSET ? S3_ERROR_NONE : s3_fail_argument(err, message, name, text);
    }
    return S3_ERROR_NONE;
}

/* 0: there is none. */
static enum s3_error count_header(const struct s3_request *request, const char *name, uint32_t most, uint32_t *ret,
                                  struct s3_error_info *err)
{
    struct slice text;
    *ret = 0;
    if (!s3_value_get(request, name, &text)) {
        return S3_ERROR_NONE;
    }
    bool fits = text.len > 0;
    for (size_t i = 0; i < text.len && fits; i++) {
        fits = text.data[i] >= '0' && text.data[i] <= '9' && *ret <= most;
        *ret = *ret * 10 + (text.data[i] - '0');
    }
    return fits && *ret > 0 && *ret <= most
               ? S3_ERROR_NONE
               : s3_fail_argument(err, "An event hold's duration must be a whole number of 1 to 36500 days or 1 to 100 years", name, text);
}

static enum s3_error event_headers(const struct s3_request *request, struct s3_lock *lock, struct s3_error_info *err)
{
    static const char wrong[] = "An event hold must be either 'ON' or 'OFF'";
    enum s3_error code = hold_header(request, "x-amz-object-lock-event-hold", wrong, &lock->event_hold, err);
    if (code == S3_ERROR_NONE) {
        code = count_header(request, "x-amz-object-lock-event-hold-duration-days", DAYS_MAX, &lock->event.days, err);
    }
    if (code == S3_ERROR_NONE) {
        code = count_header(request, "x-amz-object-lock-event-hold-duration-years", YEARS_MAX, &lock->event.years, err);
    }
    return code == S3_ERROR_NONE ? event_check(lock, err) : code;
}

static enum s3_error retention_headers(const struct s3_request *request, uint64_t now_ms, struct s3_lock *ret, struct s3_error_info *err)
{
    static const char mode_name[] = "x-amz-object-lock-mode";
    static const char date_name[] = "x-amz-object-lock-retain-until-date";
    struct slice mode, date;
    bool has_mode = s3_value_get(request, mode_name, &mode);
    bool has_date = s3_value_get(request, date_name, &date);
    if (has_mode) {
        ret->mode = mode_parse(mode);
        if (ret->mode == S3_LOCK_NONE) {
            return s3_fail_argument(err, "Unknown wormMode directive.", mode_name, mode);
        }
    }
    enum s3_error code = event_headers(request, ret, err);
    if (code != S3_ERROR_NONE) {
        return code;
    }
    if (has_mode != has_date && !(has_mode && ret->event_hold == S3_HOLD_ON)) {
        return s3_fail_argument(err, "x-amz-object-lock-retain-until-date and x-amz-object-lock-mode must both be supplied",
                                has_mode ? mode_name : date_name, has_mode ? mode : date);
    }
    if (has_date && !s3_time_parse_iso(date, &ret->retain_until_ms)) {
        return s3_fail_argument(err, "The retain until date must be provided in ISO 8601 format", date_name, date);
    }
    return has_date && ret->retain_until_ms <= now_ms ? s3_fail_argument(err, past_date, date_name, date) : S3_ERROR_NONE;
}

enum s3_error s3_lock_headers_read(const struct s3_request *request, uint64_t now_ms, struct s3_lock *ret, struct s3_error_info *err)
{
    *ret = (struct s3_lock){ .mode = S3_LOCK_NONE };
    enum s3_error code = retention_headers(request, now_ms, ret, err);
    return code == S3_ERROR_NONE ? hold_header(request, "x-amz-object-lock-legal-hold", "Legal Hold must be either of 'ON' or 'OFF'",
                                               &ret->hold, err)
                                 : code;
}

/* ---- documents ---- */

#define MODES "GOVERNANCE|COMPLIANCE"
#define PERIOD                                                                                                                   \
    { .name = "Days", .max = 1, .kind = S3_XML_INTEGER, .low = 1, .high = DAYS_MAX, .code = S3_ERROR_INVALID_ARGUMENT },         \
    { .name = "Years", .max = 1, .kind = S3_XML_INTEGER, .low = 1, .high = YEARS_MAX, .code = S3_ERROR_INVALID_ARGUMENT }

static const struct s3_xml_rule period_fields[] = { PERIOD, S3_XML_RULES_END };

static const struct s3_xml_rule retention_fields[] = {
    { .name = "Mode", .max = 1, .kind = S3_XML_ENUM, .values = MODES },
    { .name = "RetainUntilDate", .max = 1, .kind = S3_XML_DATE },
    { .name = "EventHold", .max = 1, .kind = S3_XML_ENUM, .values = "ON|OFF" },
    { .name = "EventHoldDuration", .max = 1, .kind = S3_XML_GROUP, .children = period_fields },
    S3_XML_RULES_END
};
static const struct s3_xml_rule retention_rule = { .name = "Retention", .children = retention_fields };

static const struct s3_xml_rule hold_fields[] = {
    { .name = "Status", .min = 1, .max = 1, .kind = S3_XML_ENUM, .values = "ON|OFF" }, S3_XML_RULES_END
};
static const struct s3_xml_rule hold_rule = { .name = "LegalHold", .children = hold_fields };

static const struct s3_xml_rule default_fields[] = {
    { .name = "Mode", .min = 1, .max = 1, .kind = S3_XML_ENUM, .values = MODES },
    PERIOD,
    { .name = "DefaultEventHold", .max = 1, .kind = S3_XML_GROUP, .children = period_fields },
    S3_XML_RULES_END
};
static const struct s3_xml_rule rule_fields[] = {
    { .name = "DefaultRetention", .min = 1, .max = 1, .kind = S3_XML_GROUP, .children = default_fields }, S3_XML_RULES_END
};
static const struct s3_xml_rule configuration_fields[] = {
    { .name = "ObjectLockEnabled", .min = 1, .max = 1, .kind = S3_XML_ENUM, .values = "Enabled" },
    { .name = "Rule", .max = 1, .kind = S3_XML_GROUP, .children = rule_fields },
    S3_XML_RULES_END
};
static const struct s3_xml_rule configuration_rule = { .name = "ObjectLockConfiguration", .children = configuration_fields };

static struct s3_period period_read(const struct s3_xml_node *parent)
{
    return (struct s3_period){ .days = (uint32_t)s3_xml_integer(s3_xml_child(parent, "Days")), /* bounded by the table */
                               .years = (uint32_t)s3_xml_integer(s3_xml_child(parent, "Years")) };
}

enum s3_error s3_retention_read(struct arena *arena, struct slice body, uint64_t now_ms, struct s3_lock *ret, struct s3_error_info *err)
{
    struct s3_xml_node *root;
    enum s3_error code = s3_xml_document(arena, body, S3_XML_BYTES_MAX, &retention_rule, &root, err);
    if (code != S3_ERROR_NONE) {
        return code;
    }
    const struct s3_xml_node *date = s3_xml_child(root, "RetainUntilDate");
    *ret = (struct s3_lock){
        .mode = mode_parse(s3_xml_child_text(root, "Mode")),
        .retain_until_ms = s3_xml_date_ms(date),
        .event_hold = hold_parse(s3_xml_child_text(root, "EventHold")),
        .event = period_read(s3_xml_child(root, "EventHoldDuration")),
    };
    code = event_check(ret, err);
    if (code != S3_ERROR_NONE) {
        return code;
    }
    if (ret->event_hold == S3_HOLD_UNSET && (ret->mode == S3_LOCK_NONE) != (date == NULL)) {
        return s3_fail_xml(err, "<Retention> needs both <Mode> and <RetainUntilDate>, or neither");
    }
    if (date != NULL && ret->retain_until_ms <= now_ms) {
        return s3_fail_argument(err, past_date, "RetainUntilDate", date->text);
    }
    return S3_ERROR_NONE;
}

enum s3_error s3_legal_hold_read(struct arena *arena, struct slice body, enum s3_hold *ret, struct s3_error_info *err)
{
    struct s3_xml_node *root;
    enum s3_error code = s3_xml_document(arena, body, S3_XML_BYTES_MAX, &hold_rule, &root, err);
    if (code == S3_ERROR_NONE) {
        *ret = hold_parse(s3_xml_child_text(root, "Status"));
    }
    return code == S3_ERROR_MISSING_REQUEST_BODY ? s3_fail_xml(err, "<LegalHold> was expected, but the body is empty") : code;
}

enum s3_error s3_lock_configuration_read(struct arena *arena, struct slice body, struct s3_lock_configuration *ret,
                                         struct s3_error_info *err)
{
    struct s3_xml_node *root;
    enum s3_error code = s3_xml_document(arena, body, S3_XML_BYTES_MAX, &configuration_rule, &root, err);
    if (code != S3_ERROR_NONE) {
        return code;
    }
    const struct s3_xml_node *retention = s3_xml_child(s3_xml_child(root, "Rule"), "DefaultRetention");
    const struct s3_xml_node *event = s3_xml_child(retention, "DefaultEventHold");
    *ret = (struct s3_lock_configuration){
        .mode = mode_parse(s3_xml_child_text(retention, "Mode")),
        .period = period_read(retention),
        .event = period_read(event),
    };
    bool period_fits = ret->period.days == 0 || ret->period.years == 0;
    bool event_fits = event == NULL || (ret->event.days == 0) != (ret->event.years == 0);
    bool fits = retention == NULL || (period_fits && event_fits && (period_is_set(&ret->period) || event != NULL));
    return fits ? S3_ERROR_NONE
                : s3_fail_xml(err, "<%s> needs either <Days> or <Years>", event_fits ? "DefaultRetention" : "DefaultEventHold");
}

/* ---- answers ---- */

/* Nothing where there is none. */
static void period_write(struct enc *out, const struct s3_period *period)
{
    if (period_is_set(period)) {
        s3_xml_element_u64(out, period->days > 0 ? "Days" : "Years", period->days > 0 ? period->days : period->years);
    }
}

static void event_write(struct enc *out, const char *name, const struct s3_period *event)
{
    if (period_is_set(event)) {
        s3_xml_open(out, name);
        period_write(out, event);
        s3_xml_close(out, name);
    }
}

void s3_retention_write(struct enc *out, const struct s3_lock *lock)
{
    s3_xml_root(out, "Retention");
    s3_xml_element_str(out, "Mode", s3_lock_mode_name(lock->mode));
    s3_xml_element_time(out, "RetainUntilDate", lock->retain_until_ms);
    if (lock->event_hold != S3_HOLD_UNSET) {
        s3_xml_element_str(out, "EventHold", s3_hold_name(lock->event_hold));
    }
    event_write(out, "EventHoldDuration", &lock->event);
    s3_xml_close(out, "Retention");
}

void s3_legal_hold_write(struct enc *out, enum s3_hold hold)
{
    s3_xml_root(out, "LegalHold");
    s3_xml_element_str(out, "Status", s3_hold_name(hold));
    s3_xml_close(out, "LegalHold");
}

void s3_lock_configuration_write(struct enc *out, const struct s3_lock_configuration *in)
{
    s3_xml_root(out, "ObjectLockConfiguration");
    s3_xml_element_str(out, "ObjectLockEnabled", "Enabled");
    if (in->mode != S3_LOCK_NONE) {
        s3_xml_open(out, "Rule");
        s3_xml_open(out, "DefaultRetention");
        s3_xml_element_str(out, "Mode", s3_lock_mode_name(in->mode));
        period_write(out, &in->period);
        event_write(out, "DefaultEventHold", &in->event);
        s3_xml_close(out, "DefaultRetention");
        s3_xml_close(out, "Rule");
    }
    s3_xml_close(out, "ObjectLockConfiguration");
}
