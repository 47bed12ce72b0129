#include "gateway/request/access/request_accounts.h"

#define ROUNDS_MAX 8
#define TEXT_BYTES_MAX 2048 /* nobody's is longer */

struct asked {
    struct asked *older;
    enum account_question question;
    struct slice text;
    struct principal *found; /* a reference */
    bool is_final;
};

/* In the request's scratch arena. */
struct request_accounts {
    struct asked *newest;
    unsigned missing, rounds;
    struct request *request;
    request_step *again;
    struct task task;
    enum errc status;
};

/* That nobody has a name counts only when it is news: he may have been made since somebody last asked. Canonical ids nobody guesses. */
static void answer_ask(struct request *r, struct asked *asked, bool is_fresh)
{
    const struct account_source *source = &request_config(r)->accounts;
    asked->is_final = source->find(source->data, asked->question, asked->text, &asked->found) &&
                      (asked->found != NULL || is_fresh || asked->question == ACCOUNT_BY_CANONICAL_ID);
    r->accounts->missing += asked->is_final ? 0 : 1;
}

struct principal *request_account(struct request *r, enum account_question question, struct slice text)
{
    if (request_config(r)->accounts.find == NULL || text.len == 0 || text.len > TEXT_BYTES_MAX) {
        return NULL;
    }
    r->accounts = r->accounts != NULL ? r->accounts : request_zalloc(r, sizeof(*r->accounts));
    struct asked *asked = r->accounts->newest;
    while (asked != NULL && (asked->question != question || !slice_equal(asked->text, text))) {
        asked = asked->older;
    }
    if (asked == NULL) {
        asked = request_zalloc(r, sizeof(*asked));
        *asked = (struct asked){ .older = r->accounts->newest, .question = question,
                                 .text = slice_of(memcpy(request_zalloc(r, text.len), text.data, text.len), text.len) };
        r->accounts->newest = asked;
        answer_ask(r, asked, false);
    }
    return asked->found;
}

bool request_accounts_missing(const struct request *r)
{
    return r->accounts != NULL && r->accounts->missing > 0;
}

static void refreshed_run(struct task *task)
{
    struct request_accounts *accounts = container_of(task, struct request_accounts, task);
    struct request *r = accounts->request;
    request_resume(r);
    if (accounts->status != ERRC_OK || accounts->rounds++ == ROUNDS_MAX) {
        request_fail_errc(r, accounts->status != ERRC_OK ? accounts->status : ERRC_LIMIT, NULL);
        return;
    }
    accounts->missing = 0;
    for (struct asked *asked = accounts->newest; asked != NULL; asked = asked->older) {
        if (!asked->is_final) {
            answer_ask(r, asked, true);
        }
    }
    if (!request_accounts_await(r, accounts->again)) {
        accounts->rounds = 0;
        accounts->again(r);
    }
}

/* On any thread. */
static void refreshed(void *data, enum errc status)
{
    struct request_accounts *accounts = data;
    accounts->status = status;
    executor_post(accounts->request->executor, &accounts->task);
}

bool request_accounts_await(struct request *r, request_step *again)
{
    const struct account_source *source = &request_config(r)->accounts;
    if (!request_accounts_missing(r)) {
        return false;
    }
    r->accounts->request = r;
    r->accounts->again = again;
    r->accounts->task.run = refreshed_run;
    request_hold(r);
    source->refresh(source->data, refreshed, r->accounts);
    return true;
}

static struct principal *reference_of(struct principal *found)
{
    return found != NULL ? principal_ref(found) : NULL;
}

static struct principal *by_canonical_id(void *data, struct slice canonical_id)
{
    return reference_of(request_account(data, ACCOUNT_BY_CANONICAL_ID, canonical_id));
}

static struct principal *by_email(void *data, struct slice email)
{
    return reference_of(request_account(data, ACCOUNT_BY_EMAIL, email));
}

struct account_directory request_accounts(struct request *r)
{
    return (struct account_directory){ by_canonical_id, by_email, r };
}

void request_accounts_done(struct request *r)
{
    for (struct asked *asked = r->accounts != NULL ? r->accounts->newest : NULL; asked != NULL; asked = asked->older) {
        principal_unref(asked->found);
    }
    r->accounts = NULL;
}
