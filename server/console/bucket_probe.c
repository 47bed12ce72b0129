#include "server/console/bucket_probe.h"

#include "gateway/access/access_actions.h"

unsigned bucket_probe_open(struct bucket_probe *probe, struct query_call *call, struct slice bucket)
{
    *probe = (struct bucket_probe){ .call = call, .error = ERROR_INIT };
    access_trial_begin(&probe->trial, call->process, &probe->error);
    const struct policy_request request = query_request(call, "s3:ListBucket", SLICE_EMPTY);
    probe->trial.question.principal = request.principal;
    probe->trial.question.value = request.value;
    probe->trial.question.data = request.data;
    return access_trial_load(&probe->trial, bucket);
}

void bucket_probe_close(struct bucket_probe *probe)
{
    access_trial_end(&probe->trial);
}

bool bucket_probe_is_own(const struct bucket_probe *probe)
{
    return slice_equal(probe->trial.question.bucket_owner, probe->call->principal->account.canonical_id);
}

bool bucket_probe_decide(const struct bucket_probe *probe, struct access_question question, const char *action, struct slice key)
{
    const struct access_need need = access_action_need(action, key.len > 0 ? ACCESS_ON_OBJECT : ACCESS_ON_BUCKET);
    const struct slice bucket = probe->trial.bucket;
    struct enc arn = ENC_INIT;
    const char *why;
    enc_format(&arn, ACCESS_TRIAL_ARN_PREFIX "%.*s%s", (int)bucket.len, (const char *)bucket.data, key.len > 0 ? "/" : "");
    enc_raw(&arn, key.data, key.len);
    question.resource = enc_slice(&arn);
    const bool is_allowed = access_decide(&question, &need, &why) == ACCESS_ALLOWED;
    enc_free(&arn);
    return is_allowed;
}

static bool listing_value(void *data, struct slice key, struct policy_values *ret)
{
    static const struct slice delimiter = { (const uint8_t *)"/", 1 };
    const struct bucket_probe *probe = data;
    if (s3_name_equal(key, "s3:prefix")) {
        *ret = (struct policy_values){ &probe->prefix, 1 };
        return true;
    }
    if (s3_name_equal(key, "s3:delimiter")) {
        *ret = (struct policy_values){ &delimiter, 1 };
        return true;
    }
    return probe->trial.question.value(probe->trial.question.data, key, ret);
}

bool bucket_probe_may_list(struct bucket_probe *probe, struct slice prefix)
{
    struct access_question question = probe->trial.question;
    question.value = listing_value;
    question.data = probe;
    probe->prefix = prefix;
    return bucket_probe_decide(probe, question, "s3:ListBucket", SLICE_EMPTY);
}

bool bucket_probe_may_use(struct bucket_probe *probe, const char *action, struct slice prefix)
{
    struct access_question question = probe->trial.question;
    const bool is_read = access_action_need(action, ACCESS_ON_OBJECT).object_acl != 0;
    const struct access_object object = { .exists = is_read, .owner = question.bucket_owner };
    struct enc key = ENC_INIT;
    enc_raw(&key, prefix.data, prefix.len);
    enc_u8(&key, '*');
    question.object = &object;
    question.assume = POLICY_ASSUME_BEST;
    const bool is_allowed = bucket_probe_decide(probe, question, action, enc_slice(&key));
    enc_free(&key);
    return is_allowed;
}
