/* Admin verbs of sessions. They are stored nowhere, so none can be listed: what is kept is which of them are void. */
#include "gateway/access/session_revocation.h"
#include "server/admin/security/admin_identities.h"
#include "server/server.h"

#define NAME_BYTES_MAX 512

static const struct {
    const char *word;
    enum identity_kind kind; /* of the record that the name means; 0: none */
} kinds[REVOCATION_OF_END] = { { "all", 0 }, { "user", IDENTITY_USER }, { "role", IDENTITY_ROLE }, { "provider", IDENTITY_PROVIDER },
                               { "subject", 0 }, { "key", 0 } };

static json_t *line_json(const struct session_revocation *line)
{
    return json_pack("{s:s,s:o,s:o}", "of", kinds[line->of].word, "name", identity_text_json(line->name), "revoked",
                     identity_time_json(line->made_ms));
}

/* A name is spelled as its record spells it: tokens have it so. */
static unsigned line_read(struct users_change *change, struct session_revocation *ret)
{
    const char *of = identity_body_text(change->query, "of"), *name = identity_body_text(change->query, "name");
    *ret = (struct session_revocation){ .name = slice_str(name),
                                        .revision = identity_set_revision(change->set) + 1,
                                        .made_ms = change->now_ms };
    while (ret->of < REVOCATION_OF_END && strcmp(of, kinds[ret->of].word) != 0) {
        ret->of++;
    }
    if (ret->of == REVOCATION_OF_END || (ret->of == REVOCATION_OF_ALL) != (*name == '\0') || ret->name.len > NAME_BYTES_MAX) {
        return identity_fail(change->e, 400, "'of' must be all; or user, role, provider, subject or key, with a 'name' of 1 to %d bytes",
                             NAME_BYTES_MAX);
    }
    if (kinds[ret->of].kind == 0 || (ret->of == REVOCATION_OF_USER && strcmp(name, ACCOUNT_ROOT_NAME) == 0)) {
        return 200;
    }
    const struct identity *found = identity_set_find(change->set, kinds[ret->of].kind, ret->name);
    if (found == NULL) {
        return identity_fail(change->e, 404, "there is no %s '%.128s'; the sessions of one that was deleted have ended with it", of, name);
    }
    ret->name = found->name;
    return 200;
}

static unsigned revoke_decide(struct users_change *change)
{
    const struct identity *record = identity_set_find(change->set, IDENTITY_REVOCATIONS, slice_str(SESSION_REVOCATIONS_NAME));
    const bool is_damaged = record != NULL && record->damage != ERRC_OK;
    struct session_revocation line;
    const unsigned status = line_read(change, &line);
    if (status != 200) {
        return status;
    }
    if (is_damaged && line.of != REVOCATION_OF_ALL) {
        return server_fail(
            change->e, 409,
            "the list of revocations cannot be read, so every session is refused: 'cairn session revoke --all' starts a new list");
    }
    session_revocation_add(record != NULL && !is_damaged ? record->text : SLICE_EMPTY, &line, &change->list);
    if (change->list.len > SESSION_REVOCATIONS_BYTES_MAX) {
        return server_fail(change->e, 409,
                           "the list of revocations is full; its entries expire after eight days. Disable the user or the key, or run "
                           "'cairn session revoke --all', which replaces all entries");
    }
    credentials_id_make(change->process->env, "AREV", change->id);
    change->target = (struct identity){ .kind = IDENTITY_REVOCATIONS,
                                        .name = slice_str(SESSION_REVOCATIONS_NAME),
                                        .id = slice_str(change->id),
                                        .created_ms = change->now_ms,
                                        .text = enc_slice(&change->list) };
    return 200;
}

static json_t *revoke_answer(const struct users_change *change, struct identity_set *set)
{
    struct session_revocation line, last = { .of = REVOCATION_OF_ALL };
    (void)set;
    for (struct slice rest = change->target.text; session_revocation_next(&rest, &line);) {
        last = line;
    }
    return line_json(&last);
}

static json_t *revoked_show(const struct admin_query *query, struct identity_set *set, unsigned *ret_status, struct error *e)
{
    const struct identity *record = identity_set_find(set, IDENTITY_REVOCATIONS, slice_str(SESSION_REVOCATIONS_NAME));
    struct session_revocation line;
    (void)query;
    if (record != NULL && record->damage != ERRC_OK) {
        *ret_status = server_fail(e, 409, "the list of revocations cannot be read: 'cairn session revoke --all' starts a new list");
        return NULL;
    }
    json_t *lines = json_array();
    for (struct slice rest = record != NULL ? record->text : SLICE_EMPTY; session_revocation_next(&rest, &line);) {
        (void)json_array_append_new(lines, line_json(&line));
    }
    return json_pack("{s:o}", "revocations", lines);
}

unsigned admin_session_revoke(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return users_change_run(query, revoke_decide, revoke_answer, ret_json, e);
}

unsigned admin_sessions_revoked(const struct admin_query *query, json_t **ret_json, struct error *e)
{
    return identity_show_run(query, revoked_show, ret_json, e);
}
