/* Spin locks are inline. The build of cairn_locks compiles the files that take them again, with this header in front. */
#ifndef TESTS_BUDGETS_LOCK_COUNTER_H
#define TESTS_BUDGETS_LOCK_COUNTER_H

#include "common/base/spin_lock.h"

void counted_spin_lock_take(struct spin_lock *lock);
#define spin_lock_take counted_spin_lock_take

#endif
