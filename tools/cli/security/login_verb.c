/* `cairn login`: changes the word of an identity provider for temporary keys. */
#include "common/base/mem.h"
#include "common/io/text_input.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/profile_store.h"
#include "tools/cli/security/login_keys.h"
#include "tools/cli/security/login_oidc.h"
#include "tools/cli/terminal.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#define LINE_BYTES_MAX  (1u << 20) /* of a token or password */
#define ENDPOINT_USUAL "http://127.0.0.1:9000"
#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_+=,.@-"

struct login {
    const char *endpoint, *provider, *user, *token_file, *role, *duration, *port, *profile;
    bool is_process;
    struct login_tls tls;
    struct login_oidc oidc;
};

/* Frees the form. An error document becomes the error. */
static enum errc sts_ask(const struct login *login, const char *action, struct enc *form, char **ret_answer, struct error *e)
{
    login_form_add(form, "Action", action);
    login_form_add(form, "Version", "2011-06-15");
    enum errc rc = login_http(&login->tls, login->endpoint, form, ret_answer, e);
    mem_wipe(form->data, form->len);
    enc_free(form);
    if (rc == ERRC_OK && strstr(*ret_answer, "<ResponseMetadata>") == NULL) {
        char *message = login_element(*ret_answer, "Message");
        rc = message != NULL ? error_set(e, ERRC_DENIED, "%s", message)
                             : error_set(e, ERRC_UNAVAILABLE, "%.160s does not respond like an S3 port: check --endpoint", login->endpoint);
        mem_free(message);
    }
    return rc;
}

static enum errc password_read(const struct login *login, char **ret_password, struct error *e)
{
    if (!isatty(STDIN_FILENO)) {
        return text_input_read_line("-", LINE_BYTES_MAX, ret_password, e) == ERRC_OK ? ERRC_OK
                                                                                     : error_wrap(e, "the password on standard input");
    }
    char *prompt = mem_format("Password of %s: ", login->user);
    const char *typed = getpass(prompt);
    *ret_password = mem_strdup(typed != NULL ? typed : "");
    mem_free(prompt);
    return ERRC_OK;
}

static enum errc told_token(const struct login *login, const char *answer, char **ret_token, struct error *e)
{
    const char *first = strstr(answer, "<Provider>");
    if (first == NULL) {
        return error_set(e, ERRC_NOT_FOUND,
                         "the server offers no matching login provider. Ask its operator to set login-client ('cairn idp set'), or give "
                         "--issuer and --client-id, or --ldap USER");
    }
    if (strstr(first + 1, "<Provider>") != NULL) {
        struct enc names = ENC_INIT;
        for (const char *at = first; at != NULL; at = strstr(at + 1, "<Provider>")) {
            char *name = login_element(at, "Name");
            enc_format(&names, " %s", name != NULL ? name : "");
            mem_free(name);
        }
        (void)error_set(e, ERRC_INVALID, "there are several providers, so set --provider to one of:%.*s", (int)names.len,
                        (const char *)names.data);
        enc_free(&names);
        return ERRC_INVALID;
    }
    char *issuer = login_element(first, "Issuer"), *client_id = login_element(first, "ClientId"), *scopes = login_element(first, "Scopes");
    struct login_oidc oidc = login->oidc;
    oidc.issuer = issuer != NULL ? issuer : "";
    oidc.client_id = client_id;
    oidc.scopes = oidc.scopes != NULL ? oidc.scopes : scopes;
    const enum errc rc = login_oidc_token(&oidc, ret_token, e);
    mem_free(issuer);
    mem_free(client_id);
    mem_free(scopes);
    return rc;
}

static enum errc token_get(const struct login *login, char **ret_token, struct error *e)
{
    struct enc form = ENC_INIT;
    char *answer = NULL;
    if (login->token_file != NULL) {
        return text_input_read_line(login->token_file, LINE_BYTES_MAX, ret_token, e);
    }
    if (login->oidc.issuer != NULL) {
        struct login_oidc oidc = login->oidc;
        oidc.scopes = oidc.scopes != NULL ? oidc.scopes : "openid profile email";
        return login_oidc_token(&oidc, ret_token, e);
    }
    login_form_add(&form, "ProviderId", login->provider);
    enum errc rc = sts_ask(login, "ListLoginProviders", &form, &answer, e);
    rc = rc == ERRC_OK ? told_token(login, answer, ret_token, e) : rc;
    mem_free(answer);
    return rc;
}

static enum errc keys_get(const struct login *login, json_t **ret_keys, struct error *e)
{
    const bool is_web = login->user == NULL && login->tls.cert_file == NULL;
    const char *me = getenv("USER");
    struct enc form = ENC_INIT;
    char *proof = NULL, *answer = NULL;
    enum errc rc = is_web ? token_get(login, &proof, e) : login->user != NULL ? password_read(login, &proof, e) : ERRC_OK;
    if (rc != ERRC_OK) {
        return rc;
    }
    login_form_add(&form, is_web ? "WebIdentityToken" : "LDAPPassword", proof);
    login_form_add(&form, "LDAPUsername", login->user);
    login_form_add(&form, "ProviderId", is_web ? NULL : login->provider);
    login_form_add(&form, "DurationSeconds", login->duration);
    login_form_add(&form, "RoleArn", login->role);
    login_form_add(&form, "RoleSessionName",
                   login->role == NULL                                                       ? NULL
                   : me != NULL && strlen(me) > 1 && me[strspn(me, NAME_CHARACTERS)] == '\0' ? me
                                                                                             : "cairn-login");
    rc = sts_ask(login,
                 is_web                ? "AssumeRoleWithWebIdentity"
                 : login->user != NULL ? "AssumeRoleWithLDAPIdentity"
                                       : "AssumeRoleWithCertificate",
                 &form, &answer, e);
    if (rc == ERRC_OK && (*ret_keys = login_keys_of(answer)) == NULL) {
        rc = error_set(e, ERRC_CORRUPT, "the server's answer has no keys");
    }
    char *arn = rc == ERRC_OK ? login_element(answer, "Arn") : NULL;
    if (arn != NULL) {
        char *shown = terminal_text(arn, strlen(arn));
        (void)fprintf(login->oidc.person, "You are %s until %s.\n", shown, format_text(*ret_keys, "Expiration"));
        mem_free(shown);
    }
    mem_free(arn);
    mem_free(answer);
    mem_free(proof);
    return rc;
}

static enum errc keys_give(const struct login *login, const char *command, bool as_json, struct error *e)
{
    json_t *keys = login->is_process ? login_keys_recall(command) : NULL;
    const bool are_new = keys == NULL;
    enum errc rc = are_new ? keys_get(login, &keys, e) : ERRC_OK;
    if (rc == ERRC_OK && are_new && login->is_process) {
        login_keys_remember(keys, command);
    }
    if (rc == ERRC_OK && login->profile != NULL) {
        rc = login_keys_profile_write(keys, login->profile, e);
    } else if (rc == ERRC_OK && (as_json || login->is_process)) {
        terminal_json_print(keys, stdout, JSON_INDENT(2) | JSON_PRESERVE_ORDER);
        (void)putchar('\n');
    } else if (rc == ERRC_OK) {
        login_keys_export(keys, login->endpoint);
    }
    json_decref(keys);
    return rc;
}

/* NULL: nothing. */
static const char *words_wrong(const struct login *login, const struct command_call *call)
{
    const bool is_web = login->user == NULL && login->tls.cert_file == NULL;
    if (login->endpoint == NULL) {
        return "the profile supplies no S3 endpoint: give --endpoint URL";
    }
    if (login->oidc.by_device + (login->user != NULL) + (login->token_file != NULL) + (login->tls.cert_file != NULL) > 1) {
        return "give only one of --device, --ldap, --token-file and --cert";
    }
    if ((login->oidc.issuer == NULL) != (login->oidc.client_id == NULL) ||
        (!is_web && (login->role != NULL || login->oidc.issuer != NULL))) {
        return "--issuer and --client-id must be given together. Neither they nor --role can be combined with --ldap or --cert";
    }
    if (is_web && login->token_file == NULL && login->oidc.client_secret != NULL && login->oidc.issuer == NULL) {
        return "CAIRN_CLIENT_SECRET is sent only to an issuer that you name: add --issuer URL --client-id ID";
    }
    if (login->port != NULL && (login->port[strspn(login->port, "0123456789")] != '\0' || strtoul(login->port, NULL, 10) > UINT16_MAX)) {
        return "--port must be a number up to 65535";
    }
    if (login->profile != NULL && (login->profile[strspn(login->profile, NAME_CHARACTERS)] != '\0' || login->is_process || call->json)) {
        return "--aws-profile must consist of letters, digits and _+=,.@- and cannot be combined with --json or --credential-process";
    }
    return NULL;
}

/* NULL: the profile is for a store whose endpoint is not known, and a password must not go to another store. */
static const char *endpoint_choose(const struct command_call *call)
{
    const struct connection *connection = &call->connection;
    const char *variable = getenv("AWS_ENDPOINT_URL");
    if (command_has(call, "--endpoint")) {
        return command_value(call, "--endpoint");
    }
    if (variable != NULL && connection->source != CONNECTION_FROM_NAMED_PROFILE) {
        return variable;
    }
    if (connection->is_endpoint_given) {
        return connection->endpoint;
    }
    /* The default profile and profile files may come from release 0.9.0, in which they had no effect on a login. */
    if (profile_exists(connection->profile) && strcmp(connection->profile, PROFILE_DEFAULT) != 0) {
        return NULL;
    }
    return variable != NULL ? variable : ENDPOINT_USUAL;
}

int login_command(const struct command_call *call)
{
    struct login login = { .endpoint = endpoint_choose(call),
                           .provider = command_value(call, "--provider"),
                           .user = command_value(call, "--ldap"),
                           .token_file = command_value(call, "--token-file"),
                           .role = command_value(call, "--role"),
                           .duration = command_value(call, "--duration"),
                           .port = command_value(call, "--port"),
                           .profile = command_value(call, "--aws-profile"),
                           .is_process = command_has(call, "--credential-process"),
                           .tls = { .cert_file = command_value(call, "--cert"), .key_file = command_value(call, "--key") },
                           .oidc = { .by_device = command_has(call, "--device"),
                                     .issuer = command_value(call, "--issuer"),
                                     .client_id = command_value(call, "--client-id"),
                                     .scopes = command_value(call, "--scopes"),
                                     .client_secret = getenv("CAIRN_CLIENT_SECRET") } };
    struct error e = ERROR_INIT;
    struct enc command = ENC_INIT;
    if (words_wrong(&login, call) != NULL) {
        return admin_usage_fail(words_wrong(&login, call));
    }
    FILE *terminal = login.is_process ? fopen("/dev/tty", "we") : NULL; /* SDKs swallow standard error */
    login.tls.ca_file = login.oidc.tls.ca_file = connection_ca_file(&call->connection);
    login.oidc.port = login.port != NULL ? (uint16_t)strtoul(login.port, NULL, 10) : 0;
    login.oidc.person = terminal != NULL ? terminal : stderr;
    for (int i = 0; i < call->argc; i++) {
        enc_format(&command, "%s\n", i > 0 ? call->argv[i] : login.endpoint);
    }
    enc_u8(&command, 0);
    const enum errc rc = keys_give(&login, (const char *)command.data, call->json, &e);
    enc_free(&command);
    if (terminal != NULL) {
        (void)fclose(terminal);
    }
    return rc == ERRC_OK ? 0 : admin_fail(&e);
}
