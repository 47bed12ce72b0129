#include "server/config/default_things.h"

#include "common/base/mem.h"
#include "common/base/typed_text.h"
#include "common/io/log.h"
#include "common/secrets/credentials.h"
#include "gateway/access/identity_record.h"
#include "gateway/s3/s3_name.h"
#include "server/config/environment.h"

#include <stdlib.h>
#include <string.h>

#define OWN_BUCKETS       "CAIRN_DEFAULT_BUCKETS"
#define MINIOS_BUCKETS    "MINIO_DEFAULT_BUCKETS"
#define USERS             "CAIRN_DEFAULT_USERS"
#define BUCKET_SEPARATORS ",; \t\r\n"

/* Cuts the next entry off; NULL: there is none. */
static char *entry_next(char **at, const char *separators)
{
    char *entry = *at + strspn(*at, separators);
    char *end = entry + strcspn(entry, separators);
    *at = *end != '\0' ? end + 1 : end;
    *end = '\0';
    return *entry != '\0' ? entry : NULL;
}

static char *blanks_cut(char *text)
{
    const struct slice kept = typed_text_trim(slice_str(text));
    char *begin = text + ((const char *)kept.data - text);
    begin[kept.len] = '\0';
    return begin;
}

/* Cuts the text at the first colon; gives what is behind it, or NULL. */
static char *colon_cut(char *text)
{
    char *colon = text != NULL ? strchr(text, ':') : NULL;
    if (colon == NULL) {
        return NULL;
    }
    *colon = '\0';
    (void)blanks_cut(text);
    return blanks_cut(colon + 1);
}

/* ---- buckets ---- */

static bool access_parse(const char *text, enum default_access *ret)
{
    static const struct {
        const char *name;
        enum default_access access;
    } names[] = { { "private", DEFAULT_PRIVATE },   { "none", DEFAULT_PRIVATE },  { "", DEFAULT_PRIVATE },
                  { "download", DEFAULT_DOWNLOAD }, { "upload", DEFAULT_UPLOAD }, { "public", DEFAULT_PUBLIC } };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (strcmp(text, names[i].name) == 0) {
            *ret = names[i].access;
            return true;
        }
    }
    return false;
}

/* -an ends names of the accounts' own namespaces alone (S3-SURFACE 1.2). */
bool default_bucket_name_fits(const char *name)
{
    size_t len = strlen(name);
    return s3_bucket_name_valid(slice_str(name)) && (len < 3 || strcmp(name + len - 3, "-an") != 0);
}

static enum errc bucket_add(struct default_things *things, const char *variable, char *entry, struct error *e)
{
    struct default_bucket *bucket = &things->buckets[things->bucket_count];
    const char *access = colon_cut(entry);
    if (!default_bucket_name_fits(entry)) {
        return error_set(e, ERRC_INVALID, "%s: '%.80s' is not a valid bucket name: use 3 to 63 lowercase letters, digits, '-' and '.'",
                         variable, entry);
    }
    if (things->bucket_count == DEFAULT_THINGS_MAX) {
        return error_set(e, ERRC_INVALID, "%s: more than %d buckets", variable, DEFAULT_THINGS_MAX);
    }
    if (!access_parse(access != NULL ? access : "", &bucket->access)) {
        return error_set(e, ERRC_INVALID, "%s: bucket '%s': '%.40s' is not one of private, download, upload, public", variable, entry,
                         access);
    }
    bucket->name = entry;
    things->bucket_count++;
    return ERRC_OK;
}

static enum errc buckets_read(struct default_things *things, struct error *e)
{
    const char *own = getenv(OWN_BUCKETS), *minios = getenv(MINIOS_BUCKETS);
    const char *variable = own != NULL ? OWN_BUCKETS : MINIOS_BUCKETS;
    const char *text = own != NULL ? own : minios != NULL ? minios : "";
    enum errc rc = ERRC_OK;
    char *entry = NULL;
    things->bucket_text = mem_strdup(text);
    for (char *at = things->bucket_text; rc == ERRC_OK && (entry = entry_next(&at, BUCKET_SEPARATORS)) != NULL;) {
        rc = bucket_add(things, variable, entry, e);
    }
    return rc;
}

/* ---- users ---- */

/* The built-in policies of operators have a prefix that no stored policy may have. */
static bool policy_name_fits(struct slice name)
{
    const struct slice prefix = slice_str("cairn/");
    return identity_name_valid(IDENTITY_POLICY, slice_starts(name, prefix) ? slice_skip(name, prefix.len) : name);
}

/* What stands behind the second colon may be the end of a secret: it is not repeated. */
static enum errc user_add(struct default_things *things, char *entry, struct error *e)
{
    struct error why = ERROR_INIT;
    char *secret = colon_cut(entry);
    const char *policy = colon_cut(secret);
    if (secret == NULL) {
        return error_set(e, ERRC_INVALID, USERS ": an entry is not NAME:SECRET or NAME:SECRET:POLICY");
    }
    if (!identity_name_valid(IDENTITY_USER, slice_str(entry)) || credentials_check(entry, secret, &why) != ERRC_OK) {
        return error_set(e, ERRC_INVALID, USERS ": user '%.80s': %s", entry, why.text[0] != '\0' ? why.text : "not a valid user name");
    }
    if (policy != NULL && !policy_name_fits(slice_str(policy))) {
        return error_set(e, ERRC_INVALID,
                         USERS ": user '%s': the text after the second ':' must be a policy name, as in %s:SECRET:readonly", entry, entry);
    }
    if (things->user_count == DEFAULT_THINGS_MAX) {
        return error_set(e, ERRC_INVALID, USERS ": more than %d users", DEFAULT_THINGS_MAX);
    }
    things->users[things->user_count++] = (struct default_user){ entry, secret, policy != NULL ? policy : DEFAULT_POLICY };
    return ERRC_OK;
}

static enum errc user_line_add(struct default_things *things, char *line, struct error *e)
{
    enum errc rc = ERRC_OK;
    char *entry = NULL;
    if (line[0] == '#') {
        return ERRC_OK;
    }
    while (rc == ERRC_OK && (entry = entry_next(&line, ",")) != NULL) {
        rc = user_add(things, blanks_cut(entry), e);
    }
    return rc;
}

static enum errc users_read(struct default_things *things, struct error *e)
{
    enum errc rc = environment_secrets(USERS, &things->user_text, e);
    char *entry = NULL;
    if (rc != ERRC_OK || things->user_text == NULL) {
        return rc;
    }
    things->user_text_len = strlen(things->user_text);
    for (char *at = things->user_text; rc == ERRC_OK && (entry = entry_next(&at, "\r\n")) != NULL;) {
        rc = user_line_add(things, blanks_cut(entry), e);
    }
    return rc;
}

enum errc default_things_read(struct default_things *ret_things, struct error *e)
{
    *ret_things = (struct default_things){ .bucket_count = 0 };
    enum errc rc = buckets_read(ret_things, e);
    rc = rc == ERRC_OK ? users_read(ret_things, e) : rc;
    if (rc != ERRC_OK) {
        default_things_free(ret_things);
    }
    return rc;
}

void default_things_free(struct default_things *things)
{
    if (things->user_text != NULL) {
        mem_wipe(things->user_text, things->user_text_len);
    }
    mem_free(things->bucket_text);
    mem_free(things->user_text);
    *things = (struct default_things){ .bucket_count = 0 };
}
