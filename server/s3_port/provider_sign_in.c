#include "server/s3_port/provider_sign_in.h"

#include "common/http/http_request.h"
#include "server/server.h"

static bool is_callers_fault(const struct query_call *call)
{
    return call->status < 500 && strcmp(call->code, "Throttling") != 0 && strcmp(call->code, "IDPCommunicationError") != 0;
}

bool provider_sign_in_judge(struct query_call *call, enum sign_in_protocol protocol)
{
    const char *user = query_text(call, "LDAPUsername");
    const bool has_failed = call->code != NULL;
    if ((has_failed && !is_callers_fault(call)) || (!has_failed && user == NULL)) {
        return true;
    }
    struct sign_in_attempt attempt = { protocol, SIGN_IN_BAD_TOKEN, SLICE_EMPTY, http_client_address(call->http) };
    if (call->tried_person.len > 0) { /* not the typed name, of which a directory accepts endless spellings */
        attempt.name =
            slice_str(arena_format(&call->arena, "ldap:%.*s", (int)call->tried_person.len, (const char *)call->tried_person.data));
        attempt.result = has_failed ? SIGN_IN_WRONG_SECRET : SIGN_IN_PROVED;
    } else if (user != NULL) {
        attempt.name = slice_str(user);
        attempt.result = SIGN_IN_UNKNOWN_KEY;
    }
    const struct sign_in_verdict verdict =
        sign_in_guard_judge(server_of(call->process)->sign_ins, &attempt, env_now_ns(call->process->env));
    if (verdict.is_withheld) {
        call->code = NULL;
        call->given = SLICE_EMPTY;
        call->wait_ms = 0;
        (void)query_fail(call, 400, "Throttling", SIGN_IN_REFUSAL);
    } else if (verdict.delay_ms > call->wait_ms) {
        call->wait_ms = verdict.delay_ms;
    }
    return !has_failed || verdict.is_reported;
}
