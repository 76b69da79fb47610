#define _GNU_SOURCE
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { TESTS_PER_CORE = 2, MAX_WIDTH = 12 };

static long usable_cores(void) {
#ifdef __linux__
    cpu_set_t cores;
    if (sched_getaffinity(0, sizeof cores, &cores) == 0) return CPU_COUNT(&cores);
#endif
    return sysconf(_SC_NPROCESSORS_ONLN);
}

// Limits how many tests a plain `swift test` runs at a time, unless the environment names a number, as Tests/run does.
//
// By default Swift Testing begins all tests at once. A test with a deadline then waits behind all tests that compute.
// A package has no setting for this, and Swift Testing reads the variable before any Swift code of the tests runs.
__attribute__((constructor)) static void limit_width(void) {
    long wanted = TESTS_PER_CORE * usable_cores();
    char width[24];
    snprintf(width, sizeof width, "%ld", wanted < MAX_WIDTH ? wanted : MAX_WIDTH);
    setenv("SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH", width, 0);
}
