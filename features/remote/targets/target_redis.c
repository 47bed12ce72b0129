/*
 * A stream of Redis or Valkey (hiredis): one XADD for each message, with the fields id, event, bucket, key and message.
 * Unlike the other clients hiredis is linked, because the structures that its callers read differ between its versions.
 */
#include "common/base/mem.h"
#include "features/remote/target_address.h"
#include "features/remote/targets/target_kind.h"

#include <hiredis/hiredis.h>

#define WORDS_MAX 16

struct link {
    const struct target_config *config;
    redisContext *context;
};

/* Words without data are left out. */
static void command_append(struct link *link, const struct slice *words, size_t count)
{
    const char *texts[WORDS_MAX];
    size_t lens[WORDS_MAX];
    int used = 0;
    for (size_t i = 0; i < count; i++) {
        texts[used] = (const char *)words[i].data;
        lens[used] = words[i].len;
        used += words[i].data != NULL;
    }
    (void)redisAppendCommandArgv(link->context, used, texts, lens); /* what fails here fails its reply */
}

static enum errc reply_take(struct link *link, struct error *e)
{
    void *data = NULL;
    if (redisGetReply(link->context, &data) != REDIS_OK) {
        return error_set(e, ERRC_UNAVAILABLE, "%s", link->context->errstr);
    }
    const redisReply *reply = data;
    enum errc rc = reply->type != REDIS_REPLY_ERROR ? ERRC_OK : error_set(e, ERRC_UNAVAILABLE, "%s", reply->str);
    freeReplyObject(data);
    return rc;
}

static struct slice word_of(const char *text)
{
    return text != NULL ? slice_str(text) : SLICE_EMPTY;
}

static enum errc link_prepare(struct link *link, struct timeval wait, struct error *e)
{
    const struct target_config *config = link->config;
    const char *password = target_config_text(config, "password", NULL);
    enum errc rc = ERRC_OK;
    if (link->context == NULL || link->context->err != 0 || redisSetTimeout(link->context, wait) != REDIS_OK) {
        return error_set(e, ERRC_UNAVAILABLE, "%s", link->context != NULL ? link->context->errstr : "out of memory");
    }
    if (password != NULL) {
        command_append(link, (struct slice[]){ slice_str("AUTH"), word_of(target_config_text(config, "user", NULL)), slice_str(password) }, 3);
        rc = reply_take(link, e);
    }
    if (rc == ERRC_OK && config->path[0] != '\0') {
        command_append(link, (struct slice[]){ slice_str("SELECT"), slice_str(config->path) }, 2);
        rc = reply_take(link, e);
    }
    return rc;
}

static void link_close(void *data)
{
    struct link *link = data;
    redisFree(link->context);
    mem_free(link);
}

static enum errc link_open(const struct target_config *config, void **ret_link, struct error *e)
{
    const struct timeval wait = { .tv_sec = config->timeout_ms / 1000 };
    enum errc rc = target_address_check(config->forbidden, config->host, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    struct link *link = mem_zalloc(sizeof(*link));
    *link = (struct link){ config, redisConnectWithTimeout(config->host, config->port != 0 ? (int)config->port : 6379, wait) };
    rc = link_prepare(link, wait, e);
    if (rc != ERRC_OK) {
        link_close(link);
        return rc;
    }
    *ret_link = link;
    return ERRC_OK;
}

static enum errc link_send(void *data, const struct target_message *messages, size_t count, size_t *ret_taken, struct error *e)
{
    struct link *link = data;
    const char *most = target_config_text(link->config, "max-length", NULL);
    enum errc rc = ERRC_OK;
    for (size_t i = 0; i < count; i++) {
        const struct slice words[WORDS_MAX] = {
            slice_str("XADD"), slice_str(target_config_text(link->config, "stream", "")),
            word_of(most != NULL ? "MAXLEN" : NULL), word_of(most != NULL ? "~" : NULL), word_of(most), slice_str("*"),
            slice_str("id"), slice_str(messages[i].id), slice_str("event"), slice_str(messages[i].event),
            slice_str("bucket"), slice_str(messages[i].bucket), slice_str("key"), messages[i].key, slice_str("message"), messages[i].body,
        };
        command_append(link, words, WORDS_MAX);
    }
    while (*ret_taken < count && (rc = reply_take(link, e)) == ERRC_OK) {
        ++*ret_taken;
    }
    return rc;
}

const struct target_kind target_redis = {
    .name = "redis", .schemes = "redis", .example = "redis://HOST[:6379][/DATABASE]",
    .settings = (const struct target_setting[]){ { .name = "stream", .is_needed = true }, { .name = "max-length", .values = "#" },
                                                 { .name = "user" }, { .name = "password" }, { .name = NULL } },
    .open = link_open, .send = link_send, .close = link_close,
};
