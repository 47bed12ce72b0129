#include "features/journal/journal_delivery.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/base/poll_delay.h"
#include "common/io/log.h"
#include "features/journal/duty.h"
#include "features/journal/trade.h"

#define TARGETS_MS 1000
#define LOOK_MS 100
#define LOOK_MS_MAX 5000
#define ROWS_EACH_MS 2 /* a look waits a millisecond for so many rows that the one before has read */

struct post {
    struct duty *duty;
    struct enc waiting; /* u64: the places that the look under way has found */
};

struct journal_delivery {
    struct journal_shop *shop;
    struct meta_call call;
    struct timer timer;
    bool is_busy, is_unreadable;
    uint64_t targets_ns;      /* when they are read again */
    uint64_t stamp, next_stamp;
    uint64_t rows;            /* of the look under way */
    uint32_t count;
    struct post posts[TARGETS_MAX];
    unsigned leaving;         /* duties that stop */
    void (*stopped)(void *data);
    void *stopped_data;
};

static void rest(struct journal_delivery *delivery, uint64_t delay_ms)
{
    meta_call_end(&delivery->call);
    delivery->is_busy = false;
    timer_start(delivery->shop->caller.executor, &delivery->timer, delivery->stopped != NULL ? 0 : delay_ms);
}

static struct post *post_find(struct journal_delivery *delivery, struct slice name)
{
    for (uint32_t i = 0; i < delivery->count; i++) {
        if (slice_equal(duty_target(delivery->posts[i].duty)->name, name)) {
            return &delivery->posts[i];
        }
    }
    return NULL;
}

/* ---- what waits ---- */

static void journals_ask(struct journal_delivery *delivery, uint64_t after);

static void row_take(struct journal_delivery *delivery, const struct meta_reader_row *row)
{
    const struct meta_reader *reader = &row->reader;
    struct slice name;
    uint64_t place;
    bool waits = delivery->shop->trade->reads(row, &name, &place) &&
        (reader->greets || reader->cursor < meta_reader_end(&row->journal, reader));
    struct post *post = waits ? post_find(delivery, name) : NULL;
    if (post != NULL &&
        (post->waiting.len == 0 || memcmp(post->waiting.data + post->waiting.len - sizeof(place), &place, sizeof(place)) != 0)) {
        enc_raw(&post->waiting, &place, sizeof(place));
    }
}

static void journals_asked(struct meta_op *op)
{
    struct journal_delivery *delivery = op->data;
    const struct meta_journals_reply *reply = &op->journals;
    if (op->status != ERRC_OK || reply->unchanged || delivery->stopped != NULL) {
        rest(delivery, op->status == ERRC_OK ? LOOK_MS : TARGETS_MS);
        return;
    }
    delivery->next_stamp = delivery->rows == 0 ? reply->stamp : delivery->next_stamp;
    delivery->rows += reply->count;
    for (uint32_t i = 0; i < reply->count; i++) {
        row_take(delivery, &reply->rows[i]);
    }
    if (reply->truncated) {
        journals_ask(delivery, reply->rows[reply->count - 1].journal.bucket_id);
        return;
    }
    delivery->stamp = delivery->next_stamp;
    for (uint32_t i = 0; i < delivery->count; i++) {
        struct enc *waiting = &delivery->posts[i].waiting;
        duty_backlog(delivery->posts[i].duty, (uint64_t *)(void *)waiting->data, waiting->len / sizeof(uint64_t));
        *waiting = (struct enc)ENC_INIT;
    }
    uint64_t delay_ms = LOOK_MS + delivery->rows / ROWS_EACH_MS;
    rest(delivery, delay_ms < LOOK_MS_MAX ? delay_ms : LOOK_MS_MAX);
}

static void journals_ask(struct journal_delivery *delivery, uint64_t after)
{
    const struct meta_query query = { .type = META_QRY_JOURNALS, .bucket_id = after, .from = after == 0 ? delivery->stamp : 0 };
    for (uint32_t i = 0; after == 0 && i < delivery->count; i++) {
        enc_reset(&delivery->posts[i].waiting);
    }
    delivery->rows = after == 0 ? 0 : delivery->rows;
    job_call_query(&delivery->shop->caller, &delivery->call, &query, journals_asked, delivery);
}

/* ---- the targets ---- */

static void duty_gone(void *data)
{
    struct journal_delivery *delivery = data;
    if (--delivery->leaving == 0 && delivery->stopped != NULL && !delivery->is_busy) {
        rest(delivery, 0);
    }
}

/* One that was replaced has another box. */
static void posts_follow(struct journal_delivery *delivery, const struct target_list *list)
{
    for (uint32_t i = delivery->count; i-- > 0;) {
        struct post *post = &delivery->posts[i];
        const struct target *now = target_list_find(list, duty_target(post->duty)->name);
        if (now != NULL && slice_equal(now->box, duty_target(post->duty)->box)) {
            duty_tests(post->duty, now->tests);
        } else {
            delivery->leaving++;
            duty_stop(post->duty, duty_gone, delivery);
            enc_free(&post->waiting);
            *post = delivery->posts[--delivery->count];
        }
    }
    for (uint32_t i = 0; i < list->count; i++) {
        if (post_find(delivery, list->targets[i].name) == NULL) {
            delivery->posts[delivery->count++] = (struct post){ .duty = duty_start(delivery->shop, &list->targets[i]) };
            delivery->stamp = 0;
        }
    }
}

static void targets_asked(struct meta_op *op)
{
    struct journal_delivery *delivery = op->data;
    struct target_list list;
    if (op->status == ERRC_OK && delivery->stopped == NULL) {
        enum errc rc = target_list_decode(op->setting.value, op->arena, &list);
        if (rc == ERRC_OK) {
            posts_follow(delivery, &list);
        } else if (!delivery->is_unreadable) {
            LOG_ERROR(log_event("targets_unreadable"), log_text("status", errc_text(rc)));
        }
        delivery->is_unreadable = rc != ERRC_OK;
    }
    delivery->targets_ns = env_now_ns(delivery->shop->caller.env) + TARGETS_MS * UINT64_C(1000000);
    rest(delivery, delivery->count > 0 ? 0 : poll_delay_ms(delivery->shop->caller.env, TARGETS_MS));
}

static void end_step(struct journal_delivery *delivery)
{
    void (*done)(void *data) = delivery->stopped;
    void *data = delivery->stopped_data;
    posts_follow(delivery, &(struct target_list){ .count = 0 });
    if (delivery->leaving == 0) {
        mem_free(delivery);
        done(data);
    }
}

static void step(struct task *task)
{
    struct journal_delivery *delivery = container_of(container_of(task, struct timer, task), struct journal_delivery, timer);
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(delivery->shop->trade->setting) };
    delivery->is_busy = delivery->stopped == NULL;
    if (delivery->stopped != NULL) {
        end_step(delivery);
    } else if (delivery->count == 0 || env_now_ns(delivery->shop->caller.env) >= delivery->targets_ns) {
        job_call_query(&delivery->shop->caller, &delivery->call, &query, targets_asked, delivery);
    } else {
        journals_ask(delivery, 0);
    }
}

/* ---- doors ---- */

struct journal_delivery *journal_delivery_start(struct journal_shop *shop)
{
    struct journal_delivery *delivery = mem_zalloc(sizeof(*delivery));
    delivery->shop = shop;
    delivery->timer.task.run = step;
    rest(delivery, 0);
    return delivery;
}

void journal_delivery_stop(struct journal_delivery *delivery, void (*done)(void *data), void *data)
{
    delivery->stopped = done;
    delivery->stopped_data = data;
    if (!delivery->is_busy) {
        rest(delivery, 0);
    }
}
