/*
 * Targets that take one request for each message, several at a time (libcurl): webhooks, functions behind AWS Lambda's Invoke, and caches
 * that forget an object for a PURGE (docs/EDGE.md).
 */
#include "common/base/mem.h"
#include "gateway/s3/s3_uri.h"
#include "journal/targets/target_kind.h"
#include "journal/targets/target_post.h"

#define PARALLEL 8
#define PARALLEL_MAX 64
#define PURGE_CONNECTIONS_MAX 128   /* that are kept open, to all caches together */
#define ANSWER_BYTES_MAX (8u << 20) /* read and dropped, so that the connection serves again; more than a function may return */

struct link;

struct post {
    struct link *link;
    struct target_post http;
    size_t message;            /* its place in the run */
    size_t answer_bytes;
    bool is_busy;
};

struct link {
    const struct target_config *config;
    bool is_lambda;
    char *url;
    struct slice cache;        /* of a purge target: the URL of the one that is served now. Else empty */
    struct enc secret;         /* of signatures; empty: none */
    CURLM *multi;
    unsigned post_count;
    struct post posts[PARALLEL_MAX];
};

/* ---- one POST ---- */

static size_t answer_drop(char *bytes, size_t size, size_t count, void *data)
{
    struct post *post = data;
    (void)bytes;
    post->answer_bytes += size * count;
    return post->answer_bytes <= ANSWER_BYTES_MAX ? size * count : 0;
}

static void post_init(struct link *link, struct post *post)
{
    const struct target_config *config = link->config;
    const char *access_key = target_config_text(config, "access-key", NULL);
    *post = (struct post){ .link = link };
    target_post_init(&post->http, config, link->url);
    CURL *curl = post->http.curl;
    (void)curl_easy_setopt(curl, CURLOPT_PRIVATE, post);
    (void)curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)config->timeout_ms);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, answer_drop);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEDATA, post);
    if (access_key != NULL) {
        char *scope = mem_format("aws:amz:%s:lambda", target_config_text(config, "region", "us-east-1"));
        (void)curl_easy_setopt(curl, CURLOPT_AWS_SIGV4, scope);
        (void)curl_easy_setopt(curl, CURLOPT_USERNAME, access_key);
        (void)curl_easy_setopt(curl, CURLOPT_PASSWORD, target_config_text(config, "secret-key", ""));
        mem_free(scope);
    }
}

static void post_fill(struct post *post, const struct target_message *message)
{
    const struct link *link = post->link;
    target_post_header(&post->http, "Content-Type", target_config_content_type(link->config));
    target_post_header(&post->http, "Expect", "");
    target_post_header(&post->http, "X-Amz-Invocation-Type", target_config_text(link->config, "invocation", NULL));
    target_post_header(&post->http, "webhook-id", link->is_lambda ? NULL : message->id);
    if (link->secret.len > 0) {
        target_post_sign(&post->http, enc_slice(&link->secret), message->id, message->body);
    }
    (void)curl_easy_setopt(post->http.curl, CURLOPT_POSTFIELDSIZE, (long)message->body.len);
    (void)curl_easy_setopt(post->http.curl, CURLOPT_POSTFIELDS, message->body.data);
}

/* Would a cache that resolves dot segments take this key for a path outside the bucket? Some take a backslash for a slash. */
static bool leaves_bucket(struct slice key)
{
    size_t depth = 0;
    for (size_t start = 0, end = 0; end <= key.len; end++) {
        if (end < key.len && key.data[end] != '/' && key.data[end] != '\\') {
            continue;
        }
        const struct slice segment = slice_of(key.data + start, end - start);
        if (slice_equal_str(segment, "..")) {
            if (depth-- == 0) {
                return true;
            }
        } else if (segment.len > 0 && !slice_equal_str(segment, ".") && end < key.len && key.data[end] == '/') {
            depth++;
        }
        start = end + 1;
    }
    return false;
}

/* PURGE /BUCKET/KEY. A greeting has no key, and a test no bucket either. */
static void purge_fill(struct post *post, const struct target_message *message)
{
    struct slice cache = post->link->cache;
    struct enc url = ENC_INIT;
    enc_format(&url, "%.*s/%s%s", (int)(cache.len - (cache.data[cache.len - 1] == '/')), (const char *)cache.data, message->bucket,
               message->bucket[0] != '\0' ? "/" : "");
    if (!leaves_bucket(message->key)) {
        s3_uri_encode(&url, message->key, true);
    }
    enc_u8(&url, 0);
    (void)curl_easy_setopt(post->http.curl, CURLOPT_URL, (const char *)url.data);
    (void)curl_easy_setopt(post->http.curl, CURLOPT_PATH_AS_IS, 1L); /* "a/../b" is a key like any other */
    (void)curl_easy_setopt(post->http.curl, CURLOPT_CUSTOMREQUEST, "PURGE");
    enc_free(&url);
}

static void post_begin(struct post *post, const struct target_message *messages, size_t at)
{
    const struct link *link = post->link;
    (link->cache.len > 0 ? purge_fill : post_fill)(post, &messages[at]);
    target_post_header(&post->http, "Authorization", target_config_text(link->config, "authorization", NULL));
    post->message = at;
    post->answer_bytes = 0;
    post->is_busy = true;
    post->http.is_forbidden = false;
    post->http.problem[0] = '\0';
    (void)curl_easy_setopt(post->http.curl, CURLOPT_HTTPHEADER, post->http.headers);
    (void)curl_multi_add_handle(link->multi, post->http.curl);
}

static void post_end(struct post *post)
{
    (void)curl_multi_remove_handle(post->link->multi, post->http.curl);
    curl_slist_free_all(post->http.headers);
    post->http.headers = NULL;
    post->is_busy = false;
}

static enum errc post_judge(struct post *post, CURLcode code, struct error *e)
{
    long status = 0;
    struct curl_header *failure;
    (void)curl_easy_getinfo(post->http.curl, CURLINFO_RESPONSE_CODE, &status);
    if (code != CURLE_OK && code != CURLE_WRITE_ERROR) {
        return error_set(e, post->http.is_forbidden ? ERRC_DENIED : ERRC_UNAVAILABLE, "%s", target_post_problem(&post->http, code));
    }
    if (status / 100 != 2) {
        bool is_away = post->link->is_lambda || status / 100 == 3 || (status >= 401 && status <= 408) || status == 429 || status > 501;
        return error_set(e, is_away ? ERRC_UNAVAILABLE : ERRC_INVALID, "it answers HTTP %ld%s", status,
                         status / 100 == 3 ? ", and redirects are not followed" : "");
    }
    bool has_failed = post->link->is_lambda &&
        curl_easy_header(post->http.curl, "X-Amz-Function-Error", 0, CURLH_HEADER, -1, &failure) == CURLHE_OK;
    return has_failed ? error_set(e, ERRC_INVALID, "the function failed: %.64s", failure->value) : ERRC_OK;
}

/* ---- a run ---- */

/* Returns how many have ended. *failed: the first message that has, with its story in e. */
static unsigned posts_reap(struct link *link, size_t *failed, struct error *e)
{
    unsigned ended = 0;
    int left;
    for (CURLMsg *news; (news = curl_multi_info_read(link->multi, &left)) != NULL; ended++) {
        struct error problem = ERROR_INIT;
        char *data;
        (void)curl_easy_getinfo(news->easy_handle, CURLINFO_PRIVATE, &data);
        struct post *post = (struct post *)(void *)data;
        if (post_judge(post, news->data.result, &problem) != ERRC_OK && post->message < *failed) {
            *failed = post->message;
            *e = problem;
        }
        post_end(post);
    }
    return ended;
}

static enum errc link_send(void *data, const struct target_message *messages, size_t count, size_t *ret_taken, struct error *e)
{
    struct link *link = data;
    size_t next = 0, failed = count;
    unsigned busy = 0;
    while (busy > 0 || (next < count && failed == count)) {
        int running;
        for (unsigned i = 0; i < link->post_count && next < count && failed == count; i++) {
            if (!link->posts[i].is_busy) {
                post_begin(&link->posts[i], messages, next++);
                busy++;
            }
        }
        (void)curl_multi_perform(link->multi, &running);
        unsigned ended = posts_reap(link, &failed, e);
        busy -= ended;
        if (ended == 0 && atomic_load(link->config->stops)) {
            error_clear(e);
            return error_set(e, ERRC_CANCELED, "delivery stops");
        }
        if (ended == 0) {
            (void)curl_multi_poll(link->multi, NULL, 0, TARGET_STEP_MS, NULL);
        }
    }
    *ret_taken = failed;
    return failed < count ? e->code : ERRC_OK;
}

/* The first of a list with commas between, which then begins behind it. */
static struct slice cache_next(const char **list)
{
    struct slice first = slice_of(*list, strcspn(*list, ","));
    *list += first.len + ((*list)[first.len] == ',');
    return first;
}

/* One cache after the other. A message is taken when all have it; one that is away does not keep this run from the others. */
static enum errc purge_send(void *data, const struct target_message *messages, size_t count, size_t *ret_taken, struct error *e)
{
    struct link *link = data;
    enum errc rc = ERRC_OK;
    if (strcmp(messages[0].event, "Audit") == 0) {
        return error_set(e, ERRC_UNSUPPORTED, "a purge target keeps no audit records: name a target of another kind");
    }
    *ret_taken = count;
    for (const char *list = link->url; *list != '\0';) {
        struct error problem = ERROR_INIT;
        size_t taken = 0;
        link->cache = cache_next(&list);
        enum errc sent = link_send(link, messages, count, &taken, &problem);
        *ret_taken = taken < *ret_taken ? taken : *ret_taken;
        if (sent != ERRC_OK && rc == ERRC_OK) {
            rc = error_set(e, sent, "%.*s: %s", (int)link->cache.len, (const char *)link->cache.data, problem.text);
        }
        if (sent == ERRC_CANCELED) {
            break; /* its posts are still busy */
        }
    }
    return rc;
}

/* ---- links ---- */

static void link_close(void *data)
{
    struct link *link = data;
    for (unsigned i = 0; i < link->post_count; i++) {
        if (link->posts[i].is_busy) {
            post_end(&link->posts[i]);
        }
        curl_easy_cleanup(link->posts[i].http.curl);
    }
    (void)curl_multi_cleanup(link->multi);
    mem_wipe(link->secret.data, link->secret.len);
    enc_free(&link->secret);
    mem_free(link->url);
    mem_free(link);
}

/* Takes the URL. */
static struct link *link_create(const struct target_config *config, char *url, bool is_lambda)
{
    struct link *link = mem_zalloc(sizeof(*link));
    unsigned parallel = target_config_number(config, "parallel", is_lambda ? 1 : PARALLEL);
    (void)curl_global_init(CURL_GLOBAL_DEFAULT); /* safe from any thread since 7.84; what fails here fails each POST */
    link->config = config;
    link->is_lambda = is_lambda;
    link->url = url;
    link->multi = curl_multi_init();
    link->post_count = parallel < PARALLEL_MAX ? parallel : PARALLEL_MAX;
    for (unsigned i = 0; i < link->post_count; i++) {
        post_init(link, &link->posts[i]);
    }
    (void)curl_multi_setopt(link->multi, CURLMOPT_MAXCONNECTS, (long)link->post_count);
    return link;
}

static enum errc webhook_open(const struct target_config *config, void **ret_link, struct error *e)
{
    struct link *link = *ret_link = link_create(config, mem_strdup(target_config_text(config, "url", "")), false);
    enum errc rc = target_post_secret(config, &link->secret, e);
    if (rc != ERRC_OK) {
        link_close(link);
    }
    return rc;
}

static enum errc lambda_open(const struct target_config *config, void **ret_link, struct error *e)
{
    size_t len = strlen(config->place);
    char *function = curl_easy_escape(NULL, target_config_text(config, "function", "function"), 0);
    (void)e;
    *ret_link = link_create(config, mem_format("%.*s/2015-03-31/functions/%s/invocations", (int)(len - (config->place[len - 1] == '/')),
                                               config->place, function), true);
    curl_free(function);
    return ERRC_OK;
}

/* Gives: the URLs of all caches, with commas between. */
static char *caches_of(const struct target_config *config)
{
    const char *also = target_config_text(config, "also", NULL);
    return mem_format("%s%s%s", target_config_text(config, "url", ""), also != NULL ? "," : "", also != NULL ? also : "");
}

static enum errc purge_check(const struct target_config *config, struct error *e)
{
    char *caches = caches_of(config);
    bool fits = strpbrk(caches, "?#@ ") == NULL;
    for (const char *list = caches; *list != '\0' && fits;) {
        struct slice cache = cache_next(&list);
        fits = slice_starts(cache, slice_str("http://")) || slice_starts(cache, slice_str("https://"));
    }
    mem_free(caches);
    return fits ? ERRC_OK
                : error_set(e, ERRC_INVALID, "caches are named like http://HOST[:PORT], without a query; in 'also' with commas between");
}

static enum errc purge_open(const struct target_config *config, void **ret_link, struct error *e)
{
    struct link *link = *ret_link = link_create(config, caches_of(config), false);
    (void)e;
    (void)curl_multi_setopt(link->multi, CURLMOPT_MAXCONNECTS, (long)PURGE_CONNECTIONS_MAX);
    return ERRC_OK;
}

const struct target_kind target_webhook = {
    .name = "webhook", .schemes = "http|https", .example = "https://HOST[:PORT]/PATH",
    .settings = (const struct target_setting[]){ { .name = "secret" }, { .name = "authorization" }, { .name = "ca-file" },
                                                 { .name = "parallel", .values = "#" }, { .name = NULL } },
    .open = webhook_open, .send = link_send, .close = link_close,
};

/* As at AWS: a function is tried three times with an event that it fails on, and gets no test message when a bucket names it. */
const struct target_kind target_lambda = {
    .name = "lambda", .schemes = "http|https", .example = "http://HOST[:PORT]", .tries = 3, .is_never_greeted = true,
    .settings = (const struct target_setting[]){ { .name = "function" }, { .name = "invocation", .values = "RequestResponse|Event" },
                                                 { .name = "access-key" }, { .name = "secret-key" }, { .name = "region" },
                                                 { .name = "authorization" }, { .name = "ca-file" }, { .name = "parallel", .values = "#" },
                                                 { .name = NULL } },
    .open = lambda_open, .send = link_send, .close = link_close,
};

const struct target_kind target_purge = {
    .name = "purge", .schemes = "http|https", .example = "http://HOST[:PORT]",
    .settings = (const struct target_setting[]){ { .name = "also" }, { .name = "authorization" }, { .name = "ca-file" },
                                                 { .name = "parallel", .values = "#" }, { .name = NULL } },
    .check = purge_check, .open = purge_open, .send = purge_send, .close = link_close,
};
