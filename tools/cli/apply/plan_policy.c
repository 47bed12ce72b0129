/* The difference of two policies, statement by statement: who says yes to a change of rights should see it. */
#include "tools/cli/apply/apply_parts.h"

#include <stdlib.h>
#include <string.h>

/* Gives a list: a single statement may stand without one. */
static json_t *statements_of(const json_t *policy)
{
    json_t *statements = json_object_get(policy, "Statement");
    return json_is_array(statements) ? json_incref(statements) : json_pack("[O*]", statements);
}

bool apply_policy_denies(const json_t *policy)
{
    json_t *statements = statements_of(policy), *statement;
    size_t index;
    bool denies = false;
    json_array_foreach(statements, index, statement) {
        denies = denies || apply_same(apply_text(statement, "Effect"), "Deny");
    }
    json_decref(statements);
    return denies;
}

static void missing_write(struct enc *out, char sign, const json_t *statements, const json_t *others)
{
    size_t index;
    json_t *statement;
    json_array_foreach(statements, index, statement) {
        size_t at = 0;
        while (at < json_array_size(others) && !json_equal(statement, json_array_get(others, at))) {
            at++;
        }
        if (at == json_array_size(others)) {
            char *text = json_dumps(statement, JSON_ENCODE_ANY | JSON_ENSURE_ASCII);
            enc_format(out, "\n    %c %s", sign, text);
            free(text);
        }
    }
}

void apply_policy_plan(struct apply_plan *plan, const json_t *there, const json_t *wanted, apply_step_fn run, json_t *data)
{
    json_t *before = statements_of(there), *after = statements_of(wanted);
    struct enc words = ENC_INIT;
    enc_format(&words, "%s", strcmp(plan->kind, "policy") == 0 ? "statements" : "policy");
    size_t bare_len = words.len;
    missing_write(&words, '-', before, after);
    missing_write(&words, '+', after, before);
    apply_plan_add(plan, there == NULL ? APPLY_ADD : wanted == NULL ? APPLY_REMOVE : APPLY_CHANGE, run, data, "%.*s%s", (int)words.len,
                   (const char *)words.data, words.len == bare_len ? " in another order, or under another Version or Id" : "");
    enc_free(&words);
    json_decref(before);
    json_decref(after);
}
