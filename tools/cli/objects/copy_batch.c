#include "tools/cli/objects/copy_batch.h"

#include "common/base/amount_text.h"
#include "common/base/env.h"
#include "common/base/mem.h"
#include "tools/cli/objects/dialog.h"
#include "tools/cli/objects/interrupt.h"
#include "tools/cli/terminal.h"

#include <inttypes.h>
#include <stdio.h>

#define DRAW_INTERVAL_NS UINT64_C(200000000)
#define CLEAR_LINE       "\r\033[K"
#define STOPPED_LISTED_MAX 1000
#define NOT_MOVED_KEPT_MAX 10000

void copy_batch_begin(struct copy_batch *batch, struct s3_session *main_session, const struct copy_options *options)
{
    *batch = (struct copy_batch){
        .options = *options, .main_session = main_session, .screen_lock = PTHREAD_MUTEX_INITIALIZER, .started_ns = env_now_ns(env_real())
    };
    batch->not_moved = json_array();
    batch->pool = task_pool_create(main_session, options->worker_count);
}

static void progress_clear(const struct copy_batch *batch)
{
    if (batch->options.shows_progress) {
        (void)fputs(CLEAR_LINE, stderr);
    }
}

void copy_batch_wait(struct copy_batch *batch)
{
    task_pool_destroy(batch->pool);
    progress_clear(batch);
}

void copy_batch_done(struct copy_batch *batch)
{
    json_decref(batch->not_moved);
}

enum errc copy_batch_check(const struct copy_batch *batch, struct error *e)
{
    if (batch->is_abandoned) {
        return error_set(e, ERRC_CANCELED, "the %s was stopped", batch->options.is_move ? "move" : "copy");
    }
    return interrupt_check(e);
}

enum errc copy_batch_walk_check(const struct copy_batch *batch, struct error *e)
{
    return batch->options.is_move && batch->stopped_count < STOPPED_LISTED_MAX ? ERRC_OK : copy_batch_check(batch, e);
}

static void progress_draw(const struct copy_batch *batch, uint64_t now_ns)
{
    const uint64_t moved = batch->moved_bytes, expected = batch->expected_bytes, files = batch->copied_count;
    const double seconds = (double)(now_ns - batch->started_ns + 1) / 1e9;
    char amount[AMOUNT_TEXT_BYTES], rate[AMOUNT_TEXT_BYTES], total[2 * AMOUNT_TEXT_BYTES] = "";
    if (expected > 0 && moved <= expected) {
        (void)snprintf(total, sizeof(total), " of %s (%u%%)", amount_text_size(expected, amount), (unsigned)(moved * 100 / expected));
    }
    (void)fprintf(stderr, CLEAR_LINE "%s%s, %s/s, %" PRIu64 " file%s done", amount_text_size(moved, amount), total,
                  amount_text_size((uint64_t)((double)moved / seconds), rate), files, dialog_plural(files));
}

void copy_batch_progress(struct copy_batch *batch, int64_t bytes)
{
    batch->moved_bytes += (uint64_t)bytes;
    if (!batch->options.shows_progress || pthread_mutex_trylock(&batch->screen_lock) != 0) {
        return;
    }
    const uint64_t now_ns = env_now_ns(env_real());
    if (now_ns >= batch->next_draw_ns) {
        batch->next_draw_ns = now_ns + DRAW_INTERVAL_NS;
        progress_draw(batch, now_ns);
    }
    (void)pthread_mutex_unlock(&batch->screen_lock);
}

void copy_batch_warn(struct copy_batch *batch, const char *name, const char *text)
{
    (void)pthread_mutex_lock(&batch->screen_lock);
    progress_clear(batch);
    dialog_say("%s: %s", name, text);
    (void)pthread_mutex_unlock(&batch->screen_lock);
}

static void not_moved_add(struct copy_batch *batch, const char *name, const char *reason)
{
    (void)pthread_mutex_lock(&batch->screen_lock);
    progress_clear(batch);
    dialog_say("not moved: %s: %s", name, reason);
    if (json_array_size(batch->not_moved) < NOT_MOVED_KEPT_MAX) {
        (void)json_array_append_new(batch->not_moved, json_pack("{s:o,s:o}", "source", terminal_json_string(slice_str(name)), "reason",
                                                                terminal_json_string(slice_str(reason))));
    }
    (void)pthread_mutex_unlock(&batch->screen_lock);
}

void copy_batch_fail(struct copy_batch *batch, const char *name, const struct error *e)
{
    batch->failed_count++;
    batch->stopped_count += copy_batch_check(batch, NULL) != ERRC_OK;
    if (e->code == ERRC_UNAVAILABLE || e->code == ERRC_NO_SPACE) {
        batch->is_abandoned = true;
    }
    if (batch->options.is_move) {
        not_moved_add(batch, name, e->text);
    } else if (interrupt_check(NULL) == ERRC_OK) {
        copy_batch_warn(batch, name, e->text);
    }
}

void copy_item_init(struct copy_item *item, struct copy_batch *batch, char *name)
{
    *item = (struct copy_item){ .batch = batch, .name = name, .reference_count = 1 };
}

void copy_item_submit(struct copy_item *item, struct s3_session *caller, task_fn task, void *data)
{
    item->reference_count++;
    task_pool_submit(item->batch->pool, caller, task, data);
}

void copy_item_fail(struct copy_item *item, const struct error *e)
{
    if (!atomic_exchange(&item->has_failed, true)) {
        item->error = *e;
    }
}

bool copy_item_goes_on(struct copy_item *item)
{
    struct error e = ERROR_INIT;
    const enum errc rc = item->batch->options.is_move ? copy_batch_check(item->batch, &e) : interrupt_check(&e);
    if (rc != ERRC_OK) {
        copy_item_fail(item, &e);
    }
    return !item->has_failed;
}

bool copy_item_release(struct copy_item *item)
{
    return --item->reference_count == 0;
}

void copy_item_end(struct copy_item *item, uint64_t size_bytes)
{
    if (item->has_failed) {
        copy_batch_fail(item->batch, item->name, &item->error);
    } else {
        item->batch->copied_count++;
        item->batch->copied_bytes += size_bytes;
    }
    mem_free(item->name);
}

void copy_item_guard(const struct copy_item *item, struct s3_call *request)
{
    if (item->batch->options.keeps_existing) {
        s3_call_header(request, "If-None-Match", slice_str("*"));
    }
}

void copy_refusal_explain(const struct s3_call *request, struct error *e)
{
    if (request->status != 412) {
        return;
    }
    error_clear(e);
    if (slice_equal_str(s3_call_answer_text(request, "Condition"), "If-None-Match")) {
        (void)error_set(e, ERRC_EXISTS, COPY_EXISTS_TEXT);
    } else {
        (void)error_set(e, ERRC_CONFLICT, "the object changed during the copy");
    }
}
