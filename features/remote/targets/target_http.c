/*
 * Targets that take one request for each message, several at a time: webhooks, functions behind AWS Lambda's Invoke, and caches
 * that forget an object for a PURGE (docs/reference/serve.md).
 */
#include "common/base/mem.h"
#include "features/remote/http/answer_text.h"
#include "features/remote/targets/target_kind.h"
#include "features/remote/targets/target_post.h"
#include "gateway/s3/s3_uri.h"

#define PARALLEL 8
#define PARALLEL_MAX 64
#define PURGE_CONNECTIONS_MAX 128   /* that are kept open, to all caches together */
#define ANSWER_BYTES_MAX (8u << 20) /* read and dropped, so that the connection serves again; more than a function may return */
#define MESSAGE_BYTES_MAX     (64u << 10) /* of an answer, kept for its error message */

struct link;

struct post {
    struct link *link;
    struct http_call http;
    struct enc url;            /* of a purge */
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
    struct aws_keys keys;
    struct http_client *client;
    unsigned post_count;
    struct post posts[PARALLEL_MAX];
};

/* ---- one POST ---- */

static bool answer_drop(void *data, struct slice bytes)
{
    struct post *post = data;
    post->answer_bytes += bytes.len;
    if (post->answer_bytes <= MESSAGE_BYTES_MAX) { /* a function reports its failure in a 200 */
        enc_raw(&post->http.answer, bytes.data, bytes.len);
    }
    return post->answer_bytes <= ANSWER_BYTES_MAX;
}

static void post_fill(struct post *post, const struct target_message *message)
{
    const struct link *link = post->link;
    http_call_header(&post->http, "Content-Type", target_config_content_type(link->config));
    http_call_header(&post->http, "X-Amz-Invocation-Type", target_config_text(link->config, "invocation", NULL));
    http_call_header(&post->http, "webhook-id", link->is_lambda ? NULL : message->id);
    if (link->secret.len > 0) {
        target_post_sign(&post->http, enc_slice(&link->secret), message->id, message->body);
    }
    if (link->keys.access_key != NULL && target_config_text(link->config, "authorization", NULL) == NULL) {
        post->http.keys = &link->keys;
        post->http.service = "lambda";
    }
    post->http.method = "POST";
    post->http.url = link->url;
    post->http.body = message->body;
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
    post->url = url;
    post->http.method = "PURGE";
    post->http.url = (const char *)url.data;
}

static void post_begin(struct post *post, const struct target_message *messages, size_t at)
{
    const struct link *link = post->link;
    post->http = (struct http_call){
        .deadline_ns = target_deadline_ns(link->config), .answer_bytes_max = MESSAGE_BYTES_MAX, .data = post, .on_body = answer_drop
    };
    (link->cache.len > 0 ? purge_fill : post_fill)(post, &messages[at]);
    http_call_header(&post->http, "Authorization", target_config_text(link->config, "authorization", NULL));
    post->message = at;
    post->answer_bytes = 0;
    post->is_busy = true;
    http_call_start(link->client, &post->http);
}

static void post_end(struct post *post)
{
    http_call_end(&post->http);
    enc_free(&post->url);
    post->is_busy = false;
}

static enum errc post_judge(const struct post *post, struct error *e)
{
    const struct http_call *call = &post->http;
    const long status = call->status;
    const bool was_cut_here = status >= 200 && (call->outcome == HTTP_CALL_TOO_LONG || call->outcome == HTTP_CALL_CANCELED);
    char message[ANSWER_MESSAGE_BYTES];
    if (call->outcome != HTTP_CALL_ANSWERED && !was_cut_here) {
        return error_set(e, call->outcome == HTTP_CALL_FORBIDDEN ? ERRC_DENIED : ERRC_UNAVAILABLE, "%s", call->problem);
    }
    if (status / 100 != 2) {
        bool is_away = post->link->is_lambda || status / 100 == 3 || (status >= 401 && status <= 408) || status == 429 || status > 501;
        return error_set(e, is_away ? ERRC_UNAVAILABLE : ERRC_INVALID, "it answers HTTP %ld%s", status,
                         status / 100 == 3 ? ", and redirects are not followed" : answer_message_suffix(enc_slice(&call->answer), message));
    }
    const struct slice failure = answer_header(enc_slice(&call->answer_headers), "X-Amz-Function-Error");
    if (post->link->is_lambda && failure.len > 0) {
        return error_set(e, ERRC_INVALID, "the function failed: %.*s%s", (int)failure.len, (const char *)failure.data,
                         answer_message_suffix(enc_slice(&call->answer), message));
    }
    return ERRC_OK;
}

/* ---- a run ---- */

/* Returns how many have ended. *failed: the first message that has, with its story in e. */
static unsigned posts_reap(struct link *link, size_t *failed, struct error *e)
{
    unsigned ended = 0;
    for (struct post *post = link->posts; post < link->posts + link->post_count; post++) {
        struct error problem = ERROR_INIT;
        if (!post->is_busy || post->http.outcome == HTTP_CALL_RUNNING) {
            continue;
        }
        ended++;
        const enum errc rc = post_judge(post, &problem);
        if (rc == ERRC_UNAVAILABLE && post->http.retry_after_ms > 0 && link->cache.len == 0) { /* one cache must not hold up the others */
            *link->config->hold = (struct target_hold){ http_deadline_ns(post->http.retry_after_ms), problem };
        }
        if (rc != ERRC_OK && post->message < *failed) {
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
    if (env_now_ns(env_real()) < link->config->hold->until_ns) {
        return error_set(e, ERRC_UNAVAILABLE, "%s (waiting for its Retry-After)", link->config->hold->cause.text);
    }
    while (busy > 0 || (next < count && failed == count)) {
        for (unsigned i = 0; i < link->post_count && next < count && failed == count; i++) {
            if (!link->posts[i].is_busy) {
                post_begin(&link->posts[i], messages, next++);
                busy++;
            }
        }
        http_client_work(link->client);
        unsigned ended = posts_reap(link, &failed, e);
        busy -= ended;
        if (ended == 0 && atomic_load(link->config->stops)) {
            error_clear(e);
            return error_set(e, ERRC_CANCELED, "delivery is stopping");
        }
        if (ended == 0) {
            http_client_wait(link->client, TARGET_STEP_MS);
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
        return error_set(e, ERRC_UNSUPPORTED, "a purge target cannot receive audit records: use a target of another kind");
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
    }
    http_client_destroy(link->client);
    mem_wipe(link->secret.data, link->secret.len);
    enc_free(&link->secret);
    mem_free(link->url);
    mem_free(link);
}

/* Takes the URL. */
static struct link *link_create(const struct target_config *config, char *url, const struct target_kind *kind)
{
    struct link *link = mem_zalloc(sizeof(*link));
    const bool is_lambda = kind == &target_lambda;
    unsigned parallel = target_config_number(config, "parallel", is_lambda ? 1 : PARALLEL);
    struct http_route route = target_post_route(config);
    link->config = config;
    link->is_lambda = is_lambda;
    link->url = url;
    link->keys = target_post_keys(config);
    link->post_count = parallel < PARALLEL_MAX ? parallel : PARALLEL_MAX;
    for (unsigned i = 0; i < link->post_count; i++) {
        link->posts[i].link = link;
    }
    route.connections_max = kind == &target_purge ? PURGE_CONNECTIONS_MAX : link->post_count;
    link->client = http_client_create(&route);
    return link;
}

static enum errc webhook_open(const struct target_config *config, void **ret_link, struct error *e)
{
    struct link *link = *ret_link = link_create(config, mem_strdup(target_config_text(config, "url", "")), &target_webhook);
    enum errc rc = target_post_secret(config, &link->secret, e);
    if (rc != ERRC_OK) {
        link_close(link);
    }
    return rc;
}

static enum errc lambda_open(const struct target_config *config, void **ret_link, struct error *e)
{
    size_t len = strlen(config->place);
    struct enc function = ENC_INIT;
    s3_uri_encode(&function, slice_str(target_config_text(config, "function", "function")), false);
    enc_u8(&function, 0);
    (void)e;
    *ret_link = link_create(config,
                            mem_format("%.*s/2015-03-31/functions/%s/invocations", (int)(len - (config->place[len - 1] == '/')),
                                       config->place, (const char *)function.data),
                            &target_lambda);
    enc_free(&function);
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
                : error_set(e, ERRC_INVALID,
                            "a cache URL must look like http://HOST[:PORT], without a query; separate those in 'also' with commas");
}

static enum errc purge_open(const struct target_config *config, void **ret_link, struct error *e)
{
    *ret_link = link_create(config, caches_of(config), &target_purge);
    (void)e;
    return ERRC_OK;
}

const struct target_kind target_webhook = {
    .name = "webhook",
    .schemes = "http|https",
    .example = "https://HOST[:PORT]/PATH",
    .settings = (const struct target_setting[]){ { .name = "secret" },
                                                 { .name = "authorization" },
                                                 { .name = "ca-file" },
                                                 { .name = "proxy" },
                                                 { .name = "parallel", .values = "#" },
                                                 { .name = NULL } },
    .open = webhook_open,
    .send = link_send,
    .close = link_close,
};

/* As at AWS: a function is tried three times with an event that it fails on, and gets no test message when a bucket names it. */
const struct target_kind target_lambda = {
    .name = "lambda",
    .schemes = "http|https",
    .example = "http://HOST[:PORT]",
    .tries = 3,
    .is_never_greeted = true,
    .settings = (const struct target_setting[]){ { .name = "function" },
                                                 { .name = "invocation", .values = "RequestResponse|Event" },
                                                 { .name = "access-key" },
                                                 { .name = "secret-key" },
                                                 { .name = "session-token" },
                                                 { .name = "region" },
                                                 { .name = "authorization" },
                                                 { .name = "ca-file" },
                                                 { .name = "proxy" },
                                                 { .name = "parallel", .values = "#" },
                                                 { .name = NULL } },
    .open = lambda_open,
    .send = link_send,
    .close = link_close,
};

const struct target_kind target_purge = {
    .name = "purge",
    .schemes = "http|https",
    .example = "http://HOST[:PORT]",
    .settings = (const struct target_setting[]){ { .name = "also" },
                                                 { .name = "authorization" },
                                                 { .name = "ca-file" },
                                                 { .name = "proxy" },
                                                 { .name = "parallel", .values = "#" },
                                                 { .name = NULL } },
    .check = purge_check,
    .open = purge_open,
    .send = purge_send,
    .close = link_close,
};
