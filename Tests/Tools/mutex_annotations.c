// Tells ThreadSanitizer when a thread takes or releases a contended `Synchronization.Mutex`. Tests/Tools/sanitize preloads this.
//
// On Linux with Swift 6.3, the kernel hands a contended mutex from one thread to the next, inside a library that is not
// instrumented. ThreadSanitizer does not see that, and reports races between accesses that both hold the lock.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <sanitizer/tsan_interface.h>

// The mangled names of `_MutexHandle._lockSlow(_:)` and `_unlockSlow()`. Their `self` is the address of the lock.
#define LOCK_SLOW "$s15Synchronization12_MutexHandleV9_lockSlowyys6UInt32VF"
#define UNLOCK_SLOW "$s15Synchronization12_MutexHandleV11_unlockSlowyyF"
#define SWIFT_METHOD __attribute__((swiftcall))
#define SELF __attribute__((swift_context))

typedef SWIFT_METHOD void (*Lock)(unsigned thread, SELF void *lock);
typedef SWIFT_METHOD void (*Unlock)(SELF void *lock);

SWIFT_METHOD void lock_slow(unsigned thread, SELF void *lock) __asm__(LOCK_SLOW);
SWIFT_METHOD void unlock_slow(SELF void *lock) __asm__(UNLOCK_SLOW);

SWIFT_METHOD void lock_slow(unsigned thread, SELF void *lock) {
    ((Lock)dlsym(RTLD_NEXT, LOCK_SLOW))(thread, lock);
    __tsan_acquire(lock);
}

SWIFT_METHOD void unlock_slow(SELF void *lock) {
    __tsan_release(lock);
    ((Unlock)dlsym(RTLD_NEXT, UNLOCK_SLOW))(lock);
}
