/* for_each - a loop over the first items of an array. */
#ifndef COMMON_BASE_FOR_EACH_H
#define COMMON_BASE_FOR_EACH_H

/* Declares `item` as a pointer to each in turn. The array must not be NULL. */
#define FOR_EACH_OF(item, array, count) for (__typeof__((array)[0]) *(item) = (array); (item) < (array) + (count); (item)++)

#endif
