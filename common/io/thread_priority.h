/* thread_priority - lets a thread that computes for long give way to those that serve short requests. */
#ifndef COMMON_IO_THREAD_PRIORITY_H
#define COMMON_IO_THREAD_PRIORITY_H

/* For the rest of the calling thread's life. Further calls cost nothing. On a saturated processor the thread still gets a share. */
void thread_priority_lower(void);
/* For a thread that serves several executors: thread_priority_lower() will do nothing on it. */
void thread_priority_keep(void);

#endif
