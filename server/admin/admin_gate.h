/*
 * admin_gate - who may use an admin route: at the admin port, at MinIO's admin API, and with site messages.
 *
 * It has the authorization and audit steps of these protocols in call_gate.h.
 * Root is known without the metadata. Others are of root's account, and a policy of theirs allows the verb's action on "*". Whoever is
 * refused has no thread, and his body is not read.
 * Thread: the request's loop. Memory: the caller lives in the request's arena, until the answer.
 */
#ifndef SERVER_ADMIN_ADMIN_GATE_H
#define SERVER_ADMIN_ADMIN_GATE_H

#include "gateway/access/policy/operator_action.h"
#include "gateway/auth/auth_request.h"
#include "server/admin/admin_call.h"

struct server;

struct admin_caller {
    unsigned status;        /* 200: he may. Else 403 or 503, and ... */
    const char *refusal;    /* ... why */
    const char *arn;        /* "": not known */
    const char *access_key;
    const char *author;     /* gateway/access/author.h, where the action is cairn:JobWrite; NULL for root */
    const char *user;       /* his name, if he signs with a permanent key that has no policy; else "" */
    const struct admin_request *change; /* what the audit record shows; set by admin_task.h */
    bool only_own;          /* he lacks the action, and is let in for the keys of `user` alone */
    bool only_by_default;   /* with only_own: no policy allows it, but MinIO lets users add and remove their service accounts */
    bool is_root;
    char secret[AUTH_SECRET_BYTES_MAX + 1]; /* that signed, if it is wanted; then whoever has wanted it wipes it */
};

struct admin_need {
    enum operator_action action;
    const char *minio_action; /* allows the call too (gateway/access/policy/minio_action.h); NULL: none */
    bool or_own_keys;       /* a user who has cairn:OwnKeyWrite will do for his own */
    bool wants_secret;
    bool is_admin_port;
    bool is_open; /* callers who lack the action are answered too, with less */
    bool is_of_console;
    struct admin_call *relayed; /* as in struct call_gate */
};

typedef void admin_on_gate(struct server *server, struct admin_call *call, struct admin_caller *caller);

/* Calls on_gate once, for those who are refused too; not if the body is refused or the client leaves. */
void admin_gate_enter(struct server *server, struct http_request *http, struct admin_need need, admin_on_gate *on_gate);
/* For a stream that has passed the gate: may its key still do this? 200; 403; 503: that is being read, so ask again soon. */
unsigned admin_gate_recheck(struct server *server, struct http_request *http, const char *access_key, struct admin_need need);

/* The path of a request's target. */
struct slice admin_target_path(struct slice target);

#endif
