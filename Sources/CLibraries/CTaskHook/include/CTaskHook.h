#ifndef APUS_TASK_HOOK_H
#define APUS_TASK_HOOK_H

typedef void (*apus_task_enqueue)(void *_Nonnull job);

/// `hook` gets each job for the runtime's thread pool, and the function that passes it on to that pool.
void apus_set_task_hook(void (*_Nonnull hook)(void *_Nonnull job, apus_task_enqueue _Nonnull original));

#endif
