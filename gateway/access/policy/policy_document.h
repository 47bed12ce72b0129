/*
 * policy_document - a parsed policy, as the parts of the engine see it. Nobody outside gateway/access includes this.
 *
 * policy_parse.c makes it; policy_evaluate.c and policy_public.c read it. All of it lives in the policy's arena.
 */
#ifndef GATEWAY_ACCESS_POLICY_POLICY_DOCUMENT_H
#define GATEWAY_ACCESS_POLICY_POLICY_DOCUMENT_H

#include "common/base/arena.h"
#include "gateway/access/name_pin.h"
#include "gateway/access/policy/policy.h"
#include "gateway/access/policy/policy_condition.h"

enum policy_principal_form {
    POLICY_PRINCIPAL_ANYONE,    /* "*", also those who don't sign */
    POLICY_PRINCIPAL_ACCOUNT,   /* account number; its root's ARN means the same */
    POLICY_PRINCIPAL_CANONICAL, /* canonical id of an account */
    POLICY_PRINCIPAL_ARN,       /* of one user, role or session */
    POLICY_PRINCIPAL_USER_NAME, /* arn:aws:iam:::user/NAME, whatever his account */
    POLICY_PRINCIPAL_FEDERATED, /* a provider's ARN: nobody who signs with a key, and no fixed principal either */
    POLICY_PRINCIPAL_SERVICE,   /* of AWS: nobody here */
};

struct policy_principal {
    enum policy_principal_form form;
    struct slice name;
    struct name_pin pin; /* of a user or role */
};

/* Pinned to an absent name, so that nobody gains by taking it later. Only a key policy may name users in advance. */
#define POLICY_NOBODYS_ID "nobody"

/* What a pin holds: the id of a user, or of the role of a session. */
struct slice policy_pinned_id(const struct principal *principal);
bool policy_principal_takes_pin(const struct policy_principal *named);
/* Who has the name now; NULL: nobody, or it takes no pin. */
const struct principal *policy_principal_holder(const struct policy_principal *named, policy_principal_find *find, void *data);

struct policy_principals {
    const struct policy_principal *items;
    size_t count;
    bool negated; /* NotPrincipal: of a Deny only */
};

struct policy_patterns {
    const struct policy_pattern *items;
    size_t count;
    bool negated; /* NotAction, NotResource */
};

struct policy_statement {
    struct slice sid;
    enum policy_effect effect;
    struct policy_principals principals; /* of an identity policy none: it holds for whoever has it */
    struct policy_patterns actions;
    struct policy_patterns resources;
    const struct policy_condition *conditions; /* all must hold */
    size_t condition_count;
    bool ignores_principal;
};

struct policy {
    struct arena arena;
    enum policy_kind kind;
    bool star_is_iam;
    bool is_strict;
    bool needs_level_11;
    bool is_built_in;
    struct slice name;
    const struct policy_statement *statements;
    size_t statement_count;
    unsigned wants; /* enum policy_want */
};

void policy_keys_mark(struct policy *policy); /* once it has its statements */
/* Whether some Allow is meant for this principal, whatever its actions. An Allow for "*" counts only without conditions. */
bool policy_addresses(const struct policy *policy, const struct principal *principal);

#endif
