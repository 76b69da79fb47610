#include <stdlib.h>

// Lets six tests run at a time, unless the environment names another number.
//
// By default Swift Testing begins all tests at once. A test with a deadline then waits behind all tests that compute.
// A package has no setting for this, and Swift Testing reads the variable before any Swift code of the tests runs.
__attribute__((constructor)) static void limit_width(void) {
    setenv("SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH", "6", 0);
}
