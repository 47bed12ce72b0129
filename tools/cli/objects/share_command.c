/* `cairn share` */
#include "common/base/duration.h"
#include "common/base/env.h"
#include "common/base/mem.h"
#include "gateway/s3/s3_time.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/objects/dialog.h"
#include "tools/cli/objects/s3_session.h"

#define LINK_SECONDS_MAX (7 * 86400)

static void request_init(const struct command_call *call, const struct object_url *url, struct s3_call *request)
{
    s3_call_for(request, "GET", url);
    if (command_has(call, "--version-id")) {
        s3_call_param(request, "versionId", slice_str(command_value(call, "--version-id")));
    }
}

/* Unlike HEAD, a GET of one byte explains a refusal. It also finds the region that the link must be signed for. */
static enum errc readable_check(const struct command_call *call, struct s3_session *session, const struct object_url *url, struct error *e)
{
    struct s3_call request;
    request_init(call, url, &request);
    s3_call_header(&request, "Range", slice_str("bytes=0-0"));
    if (s3_session_run(session, &request, e) != ERRC_OK && request.status == 416) { /* the object is empty */
        error_clear(e);
    }
    s3_call_end(&request);
    return e->code;
}

static void limits_warn(const struct connection *connection)
{
    const char *endpoint = connection->endpoint;
    if (strstr(endpoint, "://127.") != NULL || strstr(endpoint, "://localhost:") != NULL || strstr(endpoint, "://[::1]") != NULL) {
        dialog_say("this link works only on this machine; use --endpoint with an address that others can reach");
    }
    if (connection->session_token[0] != '\0') {
        dialog_say("your keys are temporary, and the link stops working when they expire");
    }
}

static void format_link(const json_t *json)
{
    (void)puts(format_text(json, "url"));
}

static enum errc share_run(const struct command_call *call, struct s3_session *session, struct error *e)
{
    const uint64_t seconds = duration_seconds(command_has(call, "--expires") ? command_value(call, "--expires") : "1d", LINK_SECONDS_MAX);
    if (seconds == 0) {
        return error_set(e, ERRC_INVALID, "--expires must be a duration such as 30m or 12h, and at most 7d");
    }
    struct object_url url;
    if (object_url_parse_object(call->arguments[0], &url, e) != ERRC_OK || readable_check(call, session, &url, e) != ERRC_OK) {
        return e->code;
    }
    const uint64_t now_ms = env_wall_ms(env_real());
    struct s3_call request;
    request_init(call, &url, &request);
    char *link = s3_call_presign(session->link, &request, (uint32_t)seconds, now_ms);
    s3_call_end(&request);
    if (link == NULL) {
        return error_set(e, ERRC_INTERNAL, "the link cannot be signed");
    }
    char expires[S3_TIME_ISO_BYTES];
    s3_time_iso_seconds(now_ms + seconds * 1000, expires);
    limits_warn(session->connection);
    (void)admin_answer_print(call, json_pack("{s:s,s:s}", "url", link, "expires", expires), format_link);
    mem_free(link);
    return ERRC_OK;
}

int share_command(const struct command_call *call)
{
    return s3_session_command(call, share_run);
}
