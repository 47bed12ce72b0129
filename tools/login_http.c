#include "tools/login_http.h"

#include "common/base/mem.h"

#include <ctype.h>
#include <curl/curl.h>

#define ANSWER_BYTES_MAX (1u << 20)
#define TIMEOUT_SECONDS 120L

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

static size_t on_bytes(char *bytes, size_t size, size_t count, void *data)
{
    struct enc *answer = data;
    enc_raw(answer, bytes, size * count);
    return answer->len <= ANSWER_BYTES_MAX ? size * count : 0;
}

/* Options fail only where libcurl was built without them, which the request then says. */
enum errc login_http(const struct login_tls *tls, const char *url, const struct enc *form, char **ret_answer, struct error *e)
{
    char problem[CURL_ERROR_SIZE] = "";
    struct enc answer = ENC_INIT;
    CURL *curl = curl_easy_init();
    (void)curl_easy_setopt(curl, CURLOPT_URL, url);
    (void)curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
    (void)curl_easy_setopt(curl, CURLOPT_TIMEOUT, TIMEOUT_SECONDS);
    (void)curl_easy_setopt(curl, CURLOPT_USERAGENT, "cairn/" CAIRN_VERSION);
    (void)curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, problem);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_bytes);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEDATA, &answer);
    (void)curl_easy_setopt(curl, CURLOPT_SSLCERT, tls->cert_file);
    (void)curl_easy_setopt(curl, CURLOPT_SSLKEY, tls->key_file);
    if (tls->ca_file != NULL) {
        (void)curl_easy_setopt(curl, CURLOPT_CAINFO, tls->ca_file);
    }
    if (form != NULL) {
        (void)curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, (long)form->len);
        (void)curl_easy_setopt(curl, CURLOPT_POSTFIELDS, form->data);
    }
    const CURLcode code = curl_easy_perform(curl);
    curl_easy_cleanup(curl);
    if (code == CURLE_OK) {
        *ret_answer = mem_strndup(answer.len > 0 ? (const char *)answer.data : "", answer.len);
    }
    enc_free(&answer);
    return code == CURLE_OK ? ERRC_OK
                            : error_set(e, ERRC_UNAVAILABLE, "%.120s: %s", url, *problem != '\0' ? problem : curl_easy_strerror(code));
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
