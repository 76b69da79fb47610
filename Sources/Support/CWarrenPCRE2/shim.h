// PCRE2 for texts of 8-bit units. Swift calls its functions by their full names, which end in `_8`.
#pragma once
#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
