#include "features/service/caller_watch.h"

static _Thread_local struct caller_watch *thread_watch;

void caller_watch_set(struct caller_watch *watch)
{
    thread_watch = watch;
}

enum errc caller_watch_check(struct error *e)
{
    if (thread_watch == NULL || !caller_watch_says_stop(thread_watch)) {
        return ERRC_OK;
    }
    return error_set(e, ERRC_CANCELED, "the command was stopped, because its client has left or the server is stopping");
}

void caller_watch_note_change(void)
{
    if (thread_watch != NULL) {
        thread_watch->must_finish = true;
    }
}

void caller_watch_allow_stop(void)
{
    if (thread_watch != NULL) {
        thread_watch->must_finish = false;
    }
}
