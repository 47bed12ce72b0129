#include "tools/cli/security/login_http.h"

#include "common/base/mem.h"
#include "features/remote/http/http_client.h"

#include <ctype.h>

#define ANSWER_BYTES_MAX (1u << 20)
#define TIMEOUT_MS       120000

void login_form_add(struct enc *form, const char *name, const char *value)
{
    if (value == NULL) {
        return;
    }
    enc_format(form, "%s%s=", form->len > 0 ? "&" : "", name);
    for (const unsigned char *at = (const unsigned char *)value; *at != '\0'; at++) {
        enc_format(form, isalnum(*at) || strchr("-._~", *at) != NULL ? "%c" : "%%%02X", *at);
    }
}

enum errc login_http(const struct login_tls *tls, const char *url, const struct enc *form, char **ret_answer, struct error *e)
{
    const struct http_route route = {
        .uses_proxy_variables = true, .ca_file = tls->ca_file, .cert_file = tls->cert_file, .key_file = tls->key_file
    };
    struct http_call call = { .method = "GET",
                              .url = url,
                              .deadline_ns = http_deadline_ns(TIMEOUT_MS),
                              .answer_bytes_max = ANSWER_BYTES_MAX,
                              .retry = HTTP_RETRY_THROTTLED };
    if (form != NULL) {
        call.method = "POST";
        call.body = enc_slice(form);
        call.retry = HTTP_RETRY_NEVER; /* it may hold a password, or a code that works once */
        http_call_header(&call, "Content-Type", "application/x-www-form-urlencoded");
    }
    http_call_run_once(&route, &call);
    if (call.outcome == HTTP_CALL_ANSWERED) {
        *ret_answer = mem_strndup(call.answer.len > 0 ? (const char *)call.answer.data : "", call.answer.len);
    }
    http_call_end(&call);
    return call.outcome == HTTP_CALL_ANSWERED ? ERRC_OK : error_set(e, ERRC_UNAVAILABLE, "%.120s: %s", url, call.problem);
}

char *login_element(const char *xml, const char *name)
{
    static const struct {
        const char *text;
        char meaning;
    } entities[] = { { "&amp;", '&' }, { "&lt;", '<' },    { "&gt;", '>' },   { "&quot;", '"' },
                     { "&#34;", '"' }, { "&apos;", '\'' }, { "&#39;", '\'' } };
    char *tag = mem_format("<%s>", name);
    const char *at = strstr(xml, tag);
    at = at != NULL ? at + strlen(tag) : NULL;
    mem_free(tag);
    if (at == NULL) {
        return NULL;
    }
    char *text = mem_zalloc(strcspn(at, "<") + 1);
    for (size_t len = 0; *at != '\0' && *at != '<'; len++) {
        size_t step = 1;
        text[len] = (unsigned char)*at >= ' ' ? *at : '?';
        for (size_t i = 0; i < sizeof(entities) / sizeof(entities[0]); i++) {
            if (strncmp(at, entities[i].text, strlen(entities[i].text)) == 0) {
                text[len] = entities[i].meaning;
                step = strlen(entities[i].text);
            }
        }
        at += step;
    }
    return text;
}
