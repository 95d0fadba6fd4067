#include "CTaskHook.h"

extern void (*swift_task_enqueueGlobal_hook)(void *job, apus_task_enqueue original);

void apus_set_task_hook(void (*hook)(void *job, apus_task_enqueue original)) {
    swift_task_enqueueGlobal_hook = hook;
}
