#include "tools/cli/apply/apply_s3.h"

#include "common/base/mem.h"

#include <string.h>

#define WORDS_BYTES 160
#define CLUSTER_HEADER "x-amz-cairn-cluster"

/* The text of an error document's element; empty: there is none. */
static const char *element(const char *text, const char *opening, char ret_text[WORDS_BYTES])
{
    const char *found = strstr(text, opening);
    found = found != NULL ? found + strlen(opening) : "";
    (void)snprintf(ret_text, WORDS_BYTES, "%.*s", (int)strcspn(found, "<\r\n\x1b"), found);
    return ret_text;
}

static enum errc ask_once(const struct s3_client *client, const struct s3_question *question, char **ret_text, struct error *e)
{
    struct enc answer = ENC_INIT;
    enum errc rc = s3_client_ask(client, question, &answer, e);
    *ret_text = mem_strndup(answer.len > 0 ? (const char *)answer.data : "", answer.len);
    enc_free(&answer);
    return rc;
}

/* A gateway of another region says which. Gives the text on an error too. */
static enum errc ask(struct s3_client client, const struct s3_question *question, char **ret_text, struct error *e)
{
    char region[WORDS_BYTES], message[WORDS_BYTES];
    struct error why = ERROR_INIT;
    enum errc rc = ask_once(&client, question, ret_text, &why);
    if (rc != ERRC_OK && *element(*ret_text, "<Region>", region) != '\0') {
        client.region = region;
        mem_free(*ret_text);
        error_clear(&why);
        rc = ask_once(&client, question, ret_text, &why);
    }
    if (rc == ERRC_OK) {
        return rc;
    }
    bool has_words = *element(*ret_text, "<Message>", message) != '\0';
    return has_words ? error_set(e, rc, "%s says: %s", client.endpoint, message) : error_set(e, rc, "%s (is this the S3 port?)", why.text);
}

enum errc apply_s3_ask(const struct apply *apply, const struct s3_question *question, char **ret_text, struct error *e)
{
    char *text;
    enum errc rc = ask(apply->s3, question, &text, e);
    if (rc == ERRC_OK && ret_text != NULL) {
        *ret_text = text;
    } else {
        mem_free(text);
    }
    return rc;
}

enum errc apply_s3_check(const struct apply *apply, struct error *e)
{
    const struct s3_question question = { "GET", "/?max-buckets=1", NULL, CLUSTER_HEADER, apply->cluster_id };
    struct error why = ERROR_INIT;
    char *text, argument[WORDS_BYTES];
    enum errc rc = ask(apply->s3, &question, &text, &why);
    bool is_foreign = strcmp(element(text, "<ArgumentName>", argument), CLUSTER_HEADER) == 0;
    mem_free(text);
    if (is_foreign) {
        return error_set(e, ERRC_INVALID,
                         "%s is the S3 port of another cluster, not of %s. Nothing was changed there: correct 's3:' or "
                         "--endpoint",
                         apply->s3.endpoint, apply->cluster_id);
    }
    return rc == ERRC_OK ? rc : error_set(e, rc, "%s", why.text);
}

enum errc apply_s3_secret_fits(const struct apply *apply, const char *access_key, const char *secret_key, bool *ret_fits, struct error *e)
{
    struct s3_client client = apply->s3;
    struct error why = ERROR_INIT;
    char *text, code[WORDS_BYTES];
    client.access_key = access_key;
    client.secret_key = secret_key;
    client.session_token = NULL;
    enum errc rc = ask(client, &(struct s3_question){ .method = "GET", .target = "/?max-buckets=1" }, &text, &why);
    (void)element(text, "<Code>", code);
    mem_free(text);
    *ret_fits = strcmp(code, "SignatureDoesNotMatch") != 0;
    return rc == ERRC_OK || !*ret_fits || strcmp(code, "AccessDenied") == 0 ? ERRC_OK : error_set(e, rc, "%s", why.text);
}
