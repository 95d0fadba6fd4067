#ifndef APUS_PCRE2_SHIM_H
#define APUS_PCRE2_SHIM_H

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

/// Compiles a pattern in UTF-8. Returns NULL if it is invalid, and writes the reason to `reason` then.
static inline pcre2_code *apus_pcre2_compile(const char *pattern, char *reason, size_t capacity) {
    int error = 0;
    PCRE2_SIZE position = 0;
    pcre2_code *code = pcre2_compile(
        (PCRE2_SPTR)pattern, PCRE2_ZERO_TERMINATED, PCRE2_UTF | PCRE2_NO_AUTO_POSSESS, &error, &position, NULL);
    if (code == NULL) pcre2_get_error_message(error, (PCRE2_UCHAR *)reason, capacity);
    return code;
}

/// The number of a group that has a name.
static inline int apus_pcre2_group(const pcre2_code *code, const char *name) {
    return pcre2_substring_number_from_name(code, (PCRE2_SPTR)name);
}

/// Searches `text` from the byte `start` on. Returns 1 for a match, 0 for none, and -1 if a limit was reached.
///
/// - `is_whole`: whether the match must reach from `start` to the end.
/// - `bounds`: receives the start and the end of the match and of each group, -1 for a group that took no part.
/// - `count`: the number of these pairs.
static inline int apus_pcre2_match(
    const pcre2_code *code, const unsigned char *text, size_t length, size_t start, int is_whole, uint32_t steps_max,
    uint32_t kibibytes_max, long *bounds, uint32_t count) {
    pcre2_match_data *match = pcre2_match_data_create(count, NULL);
    pcre2_match_context *limits = pcre2_match_context_create(NULL);
    int result = PCRE2_ERROR_NOMEMORY;
    if (match != NULL && limits != NULL) {
        pcre2_set_match_limit(limits, steps_max);
        pcre2_set_heap_limit(limits, kibibytes_max);
        result = pcre2_match(
            code, length > 0 ? text : (PCRE2_SPTR) "", length, start, is_whole ? PCRE2_ANCHORED | PCRE2_ENDANCHORED : 0,
            match, limits);
    }
    for (long index = 0; result > 0 && index < 2 * (long)count; index++) {
        bounds[index] = index < 2 * (long)result ? (long)pcre2_get_ovector_pointer(match)[index] : -1;
    }
    pcre2_match_context_free(limits);
    pcre2_match_data_free(match);
    return result > 0 ? 1 : result == PCRE2_ERROR_NOMATCH ? 0 : -1;
}

#endif
