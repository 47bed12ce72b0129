#include "tools/cli/security/login_oidc.h"

#include "common/base/base64.h"
#include "common/base/digest.h"
#include "common/base/env.h"
#include "common/base/mem.h"
#include "common/base/wording.h"
#include "common/io/timed_socket.h"
#include "gateway/s3/s3_uri.h"
#include "tools/cli/terminal.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <netinet/in.h>
#include <poll.h>
#include <spawn.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define RANDOM_BYTES 32
#define RANDOM_TEXT_BYTES 48
#define PATIENCE_SECONDS 600
#define VISITOR_SECONDS 3
#define REQUEST_BYTES_MAX 16384
#define POLL_SECONDS 5 /* where the issuer says none, and what slow_down adds */

struct flow {
    const struct login_oidc *login;
    json_t *document; /* of discovery */
    char verifier[RANDOM_TEXT_BYTES], challenge[RANDOM_TEXT_BYTES], state[RANDOM_TEXT_BYTES];
    uint64_t deadline_ns;
};

/* Empty too where it would do things to the terminal. */
static const char *text_of(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    if (text == NULL) {
        return "";
    }
    char *shown = terminal_text(text, strlen(text));
    const bool is_safe = strcmp(shown, text) == 0;
    mem_free(shown);
    return is_safe ? text : "";
}

static void random_text(char ret[RANDOM_TEXT_BYTES])
{
    uint8_t bytes[RANDOM_BYTES];
    env_random(env_real(), bytes, sizeof(bytes));
    ret[base64url_encode(bytes, sizeof(bytes), ret)] = '\0';
}

static bool has_time(const struct flow *flow)
{
    return env_now_ns(env_real()) < flow->deadline_ns;
}

/* Frees the form. */
static enum errc json_ask(const struct flow *flow, const char *url, struct enc *form, json_t **ret_json, struct error *e)
{
    char *answer = NULL;
    if (form != NULL) {
        login_form_add(form, "client_id", flow->login->client_id);
        login_form_add(form, "client_secret", flow->login->client_secret);
    }
    enum errc rc = login_http(&flow->login->tls, url, form, &answer, e);
    if (rc == ERRC_OK && (*ret_json = json_loads(answer, 0, NULL)) == NULL) {
        rc = error_set(e, ERRC_UNAVAILABLE, "%.160s does not answer with JSON", url);
    }
    if (form != NULL) {
        enc_free(form);
    }
    mem_free(answer);
    return rc;
}

static enum errc endpoint_find(const struct flow *flow, const char *name, const char **ret_url, struct error *e)
{
    *ret_url = text_of(flow->document, name);
    return strncmp(*ret_url, "https://", 8) == 0 || (strncmp(*ret_url, "http://", 7) == 0 && strncmp(flow->login->issuer, "http:", 5) == 0)
               ? ERRC_OK
               : error_set(e, ERRC_UNSUPPORTED, "the issuer has no %s, or one without https", name);
}

static enum errc refusal_tell(const json_t *answer, struct error *e)
{
    return *text_of(answer, "error") != '\0'
               ? error_set(e, ERRC_DENIED, "the issuer refused the login: %s %s", text_of(answer, "error"),
                           text_of(answer, "error_description"))
               : error_set(e, ERRC_DENIED, "the issuer returned no ID token: make sure that the scopes include openid");
}

/* WOULD_BLOCK, and no story: he has not agreed yet; LIMIT: likewise, and we ask too often. */
static enum errc token_ask(const struct flow *flow, struct enc *form, char **ret_token, struct error *e)
{
    json_t *answer = NULL;
    login_form_add(form, "code_verifier", flow->verifier);
    enum errc rc = json_ask(flow, text_of(flow->document, "token_endpoint"), form, &answer, e);
    if (rc == ERRC_OK && *text_of(answer, "id_token") != '\0') {
        *ret_token = mem_strdup(text_of(answer, "id_token"));
    } else if (rc == ERRC_OK) {
        const char *said = flow->login->by_device ? text_of(answer, "error") : "";
        rc = strcmp(said, "authorization_pending") == 0 ? ERRC_WOULD_BLOCK
             : strcmp(said, "slow_down") == 0           ? ERRC_LIMIT
                                                        : refusal_tell(answer, e);
    }
    json_decref(answer);
    return rc;
}

static void wishes_add(const struct flow *flow, struct enc *form)
{
    login_form_add(form, "scope", flow->login->scopes);
    login_form_add(form, "code_challenge", flow->challenge);
    login_form_add(form, "code_challenge_method", "S256");
}

/* ---- a code for another device ---- */

static enum errc device_await(const struct flow *flow, const json_t *codes, char **ret_token, struct error *e)
{
    const json_int_t said = json_integer_value(json_object_get(codes, "interval"));
    unsigned pause_s = said > 0 && said < PATIENCE_SECONDS ? (unsigned)said : POLL_SECONDS;
    const char *whole = text_of(codes, "verification_uri_complete"), *page = text_of(codes, "verification_uri");
    (void)fprintf(flow->login->person, "Open this page on any device. The code is %s:\n  %s\n", text_of(codes, "user_code"),
                  *whole != '\0'  ? whole
                  : *page != '\0' ? page
                                  : text_of(codes, "verification_url"));
    (void)fflush(flow->login->person);
    while (has_time(flow)) {
        struct enc form = ENC_INIT;
        (void)sleep(pause_s);
        login_form_add(&form, "grant_type", "urn:ietf:params:oauth:grant-type:device_code");
        login_form_add(&form, "device_code", text_of(codes, "device_code"));
        const enum errc rc = token_ask(flow, &form, ret_token, e);
        if (rc != ERRC_WOULD_BLOCK && rc != ERRC_LIMIT) {
            return rc;
        }
        pause_s += rc == ERRC_LIMIT ? POLL_SECONDS : 0;
    }
    return error_set(e, ERRC_TIMEOUT, "the login was not completed within %s: run the command again",
                     COUNT_OF(PATIENCE_SECONDS / 60, "minute"));
}

static enum errc device_run(const struct flow *flow, char **ret_token, struct error *e)
{
    struct enc form = ENC_INIT;
    json_t *codes = NULL;
    const char *url;
    if (endpoint_find(flow, "device_authorization_endpoint", &url, e) != ERRC_OK) {
        return ERRC_UNSUPPORTED;
    }
    wishes_add(flow, &form);
    enum errc rc = json_ask(flow, url, &form, &codes, e);
    rc = rc != ERRC_OK ? rc : *text_of(codes, "device_code") != '\0' ? device_await(flow, codes, ret_token, e) : refusal_tell(codes, e);
    json_decref(codes);
    return rc;
}

/* ---- the browser ---- */

/* Where none can be started he has the address all the same. */
static void browser_open(char *url)
{
    char usual[] = "xdg-open";
    char *words[] = { getenv("BROWSER") != NULL ? getenv("BROWSER") : usual, url, NULL };
    posix_spawn_file_actions_t quiet;
    pid_t child;
    (void)posix_spawn_file_actions_init(&quiet);
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) { /* a shell reads our output until all who have it end */
        (void)posix_spawn_file_actions_addopen(&quiet, fd, "/dev/null", O_RDWR, 0);
    }
    (void)posix_spawnp(&child, words[0], &quiet, NULL, words, environ);
    (void)posix_spawn_file_actions_destroy(&quiet);
}

/* The parameters in the first line of a request. Gives. */
static json_t *visitor_read(int fd)
{
    char line[REQUEST_BYTES_MAX] = "";
    uint8_t value[REQUEST_BYTES_MAX];
    json_t *params = json_object();
    size_t len = 0;
    const uint64_t deadline_ns = timed_socket_deadline_ns(VISITOR_SECONDS * 1000);
    for (ssize_t got = 1; got > 0 && len < sizeof(line) - 1 && strstr(line, "\r\n\r\n") == NULL; len += got > 0 ? (size_t)got : 0) {
        got = timed_socket_receive(fd, line + len, sizeof(line) - 1 - len, deadline_ns);
    }
    for (const char *at = line + strcspn(line, "?\r"); *at == '?' || *at == '&'; at += strcspn(at, "& \r")) {
        const size_t name_len = strcspn(++at, "=& \r");
        if (at[name_len] == '=' && s3_uri_decode(slice_of(at + name_len + 1, strcspn(at + name_len + 1, "& \r")), true, value, &len)) {
            (void)json_object_setn_new(params, at, name_len, json_stringn((const char *)value, len));
        }
    }
    return params;
}

/* The parameters of the one visitor who knows our state; others are sent away. NULL: none came. */
static json_t *visitor_await(const struct flow *flow, int listener)
{
    while (has_time(flow)) {
        const int fd = poll(&(struct pollfd){ listener, POLLIN, 0 }, 1, 1000) == 1
                           ? (int)TEMP_FAILURE_RETRY(accept4(listener, NULL, NULL, SOCK_CLOEXEC))
                           : -1;
        if (fd < 0) {
            continue;
        }
        json_t *params = visitor_read(fd);
        const bool is_ours = strcmp(text_of(params, "state"), flow->state) == 0;
        const char *page = is_ours
                               ? "HTTP/1.0 200 OK\r\nContent-Type: text/plain\r\n\r\nYou can close this page and return to the terminal.\n"
                               : "HTTP/1.0 404 Not Found\r\n\r\n";
        (void)TEMP_FAILURE_RETRY(send(fd, page, strlen(page), MSG_NOSIGNAL));
        (void)close(fd);
        if (is_ours) {
            return params;
        }
        json_decref(params);
    }
    return NULL;
}

static enum errc code_exchange(const struct flow *flow, const char *page, int listener, const char *back, char **ret_token, struct error *e)
{
    struct enc form = ENC_INIT;
    login_form_add(&form, "response_type", "code");
    login_form_add(&form, "client_id", flow->login->client_id);
    login_form_add(&form, "redirect_uri", back);
    login_form_add(&form, "state", flow->state);
    wishes_add(flow, &form);
    char *url = mem_format("%s%c%.*s", page, strchr(page, '?') != NULL ? '&' : '?', (int)form.len, (const char *)form.data);
    (void)fprintf(flow->login->person, "Log in with a browser on this machine (or use --device):\n  %s\n", url);
    (void)fflush(flow->login->person);
    browser_open(url);
    mem_free(url);
    enc_free(&form);
    json_t *params = visitor_await(flow, listener);
    enum errc rc = params == NULL ? error_set(e, ERRC_TIMEOUT, "the login was not completed within %s: run the command again",
                                              COUNT_OF(PATIENCE_SECONDS / 60, "minute"))
                   : *text_of(params, "code") == '\0' ? refusal_tell(params, e)
                                                      : ERRC_OK;
    if (rc == ERRC_OK) {
        struct enc asked = ENC_INIT;
        login_form_add(&asked, "grant_type", "authorization_code");
        login_form_add(&asked, "code", text_of(params, "code"));
        login_form_add(&asked, "redirect_uri", back);
        rc = token_ask(flow, &asked, ret_token, e);
    }
    json_decref(params);
    return rc;
}

static enum errc browser_run(const struct flow *flow, char **ret_token, struct error *e)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_port = htons(flow->login->port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t len = sizeof(address);
    const char *page;
    if (endpoint_find(flow, "authorization_endpoint", &page, e) != ERRC_OK) {
        return ERRC_UNSUPPORTED;
    }
    const int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    enum errc rc;
    if (listener < 0 || setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int)) != 0 ||
        bind(listener, (struct sockaddr *)&address, len) != 0 || listen(listener, SOMAXCONN) != 0 ||
        getsockname(listener, (struct sockaddr *)&address, &len) != 0) {
        rc = error_set_sys(e, errno, "cannot listen on 127.0.0.1 for the browser's callback (see --port)");
    } else {
        char *back = mem_format("http://127.0.0.1:%u/callback", ntohs(address.sin_port));
        rc = code_exchange(flow, page, listener, back, ret_token, e);
        mem_free(back);
    }
    if (listener >= 0) {
        (void)close(listener);
    }
    return rc;
}

enum errc login_oidc_token(const struct login_oidc *login, char **ret_token, struct error *e)
{
    struct flow flow = { .login = login, .deadline_ns = env_now_ns(env_real()) + PATIENCE_SECONDS * UINT64_C(1000000000) };
    const size_t len = strlen(login->issuer);
    uint8_t hash[SHA256_BYTES];
    const char *token_url;
    random_text(flow.verifier);
    random_text(flow.state);
    sha256_once(flow.verifier, strlen(flow.verifier), hash);
    flow.challenge[base64url_encode(hash, sizeof(hash), flow.challenge)] = '\0';
    char *url = mem_format("%s%s.well-known/openid-configuration", login->issuer, len > 0 && login->issuer[len - 1] == '/' ? "" : "/");
    enum errc rc = json_ask(&flow, url, NULL, &flow.document, e);
    rc = rc == ERRC_OK ? endpoint_find(&flow, "token_endpoint", &token_url, e) : rc;
    rc = rc != ERRC_OK ? rc : login->by_device ? device_run(&flow, ret_token, e) : browser_run(&flow, ret_token, e);
    json_decref(flow.document);
    mem_free(url);
    return rc;
}
