/*
 * policy_budget - limits the work of one authorization, however many policies it has to evaluate.
 *
 * Tenants write policies, and policies are evaluated on threads that all tenants share. Work is counted in steps of a few
 * nanoseconds. Once the budget is spent, every policy denies, because a Deny could have been missed.
 */
#ifndef GATEWAY_ACCESS_POLICY_POLICY_BUDGET_H
#define GATEWAY_ACCESS_POLICY_POLICY_BUDGET_H

#include <stdbool.h>
#include <stddef.h>

#define POLICY_STEPS_MAX    2000000
#define POLICY_LOOP_STEPS_MAX 20000 /* then it starts again on a worker thread. The rest of a small GET costs about as much */
#define POLICY_STEP_BYTES   8  /* copying or comparing this many bytes is one step */
#define POLICY_LOOKUP_STEPS 32 /* finding the value of a condition key */
#define POLICY_PARSE_STEPS  32 /* parsing a number, a date or an address */

#define POLICY_BUDGET_REFUSAL "evaluating the policies exceeds the limit of 2000000 steps for one authorization"

struct policy_budget {
    size_t steps; /* spent so far */
};

static inline bool policy_budget_is_spent(const struct policy_budget *budget)
{
    return budget->steps >= POLICY_STEPS_MAX;
}

#endif
