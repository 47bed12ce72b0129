/* The admin route that imports MinIO's users, groups, policies and service accounts. */
#include "common/base/base64.h"
#include "common/base/level.h"
#include "common/base/mem.h"
#include "features/migration/users/import_run.h"
#include "features/service/service_context.h"
#include "server/admin/security/admin_identities.h"

struct import_request {
    const char *archive, *account, *root_user;
    int is_dry_run;
    json_int_t start;
};

static unsigned account_find(struct service_context *process, const char *name, char ret_number[ACCOUNT_NUMBER_BYTES], struct error *e)
{
    struct identity_set *set = NULL;
    if (users_view_open(process, &set, e) != ERRC_OK) {
        return 503;
    }
    const struct principal *owner = identity_account_named(set, name);
    unsigned status = 200;
    if (users_view_status(set, e) != ERRC_OK) {
        status = 503;
    } else if (owner == NULL) {
        status = identity_fail(e, 404, "there is no account '%.64s': see 'cairn account list'", name);
    } else {
        memcpy(ret_number, owner->account.number.data, ACCOUNT_NUMBER_BYTES);
    }
    users_view_close(set);
    return status;
}

static enum errc archive_decode(const char *text, struct iam_archive *archive, struct error *e)
{
    const size_t text_len = strlen(text), room_bytes = base64_decoded_max(text_len) + 1;
    uint8_t *zip = mem_alloc(room_bytes);
    size_t zip_bytes = 0;
    const enum errc rc = base64_decode(text, text_len, zip, &zip_bytes) ? iam_archive_open(archive, slice_of(zip, zip_bytes), e)
                                                                        : error_set(e, ERRC_INVALID, "'archive' is not valid base64");
    mem_wipe(zip, room_bytes);
    mem_free(zip);
    return rc;
}

static unsigned request_run(struct service_context *process, const struct import_request *request, json_t **ret_json, struct error *e)
{
    char account[ACCOUNT_NUMBER_BYTES] = "";
    unsigned status = account_find(process, request->account, account, e);
    if (status != 200) {
        return status;
    }
    struct iam_archive archive = { .files = { NULL } };
    const struct import_options options = { .archive = &archive,
                                            .account = slice_of(account, sizeof(account)),
                                            .root_access_key = process->credentials->access_key,
                                            .source_root = request->root_user,
                                            .is_dry_run = request->is_dry_run != 0 };
    status = 400;
    if (archive_decode(request->archive, &archive, e) == ERRC_OK) {
        status = http_status_of_refusal(import_run_page(process, &options, (size_t)request->start, ret_json, e));
    }
    iam_archive_close(&archive);
    return status;
}

unsigned admin_user_import(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    struct import_request request = { .account = ACCOUNT_ROOT_NAME, .root_user = query->process->credentials->access_key };
    if (json_unpack(query->body, "{s:s,s:b,s?s,s?s,s?I!}", "archive", &request.archive, "dry_run", &request.is_dry_run, "account",
                    &request.account, "root_user", &request.root_user, "start", &request.start) != 0 ||
        request.start < 0) {
        return server_fail(e, 400,
                           "the body needs 'archive' in base64 and 'dry_run' as true or false. It may also have the texts 'account' and "
                           "'root_user', and the number 'start'");
    }
    const enum errc rc = service_level_check(query->process, "imports of users", LEVEL_MINIO, e);
    return rc == ERRC_OK ? request_run(query->process, &request, ret_json, e) : http_status_of(rc);
}
