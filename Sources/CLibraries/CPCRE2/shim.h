#ifndef APUS_PCRE2_SHIM_H
#define APUS_PCRE2_SHIM_H

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
#include <stdlib.h>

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

/// Compiles a pattern in UTF-8 for `apus_pcre2_search`. Returns NULL if it is invalid. `size` receives its bytes.
static inline pcre2_code *apus_pcre2_compile_metered(const char *pattern, size_t length, size_t *size) {
    uint32_t options = PCRE2_UTF | PCRE2_AUTO_CALLOUT | PCRE2_NO_AUTO_POSSESS | PCRE2_NO_START_OPTIMIZE |
                       PCRE2_DOLLAR_ENDONLY | PCRE2_MATCH_UNSET_BACKREF | PCRE2_NEVER_BACKSLASH_C;
    int error = 0;
    PCRE2_SIZE position = 0;
    pcre2_code *code = pcre2_compile((PCRE2_SPTR)pattern, length, options, &error, &position, NULL);
    if (code != NULL) pcre2_pattern_info(code, PCRE2_INFO_SIZE, size);
    return code;
}

/// Counts the work of a search. The match limit of PCRE2 starts anew at each position, and does not count bytes.
typedef struct {
    long work_left;
    /// The cost of trying an item of the pattern. Each byte that the search moves costs 1.
    long item_cost;
    long position;
} apus_pcre2_meter;

static inline int apus_pcre2_charge(pcre2_callout_block *block, void *context) {
    apus_pcre2_meter *meter = context;
    meter->work_left -= meter->item_cost + labs((long)block->current_position - meter->position);
    meter->position = (long)block->current_position;
    return meter->work_left < 0 ? PCRE2_ERROR_CALLOUT : 0;
}

/// Searches all of `text`. Returns 1 for a match, 0 for none, and -1 if a limit was reached.
static inline int apus_pcre2_search(
    const pcre2_code *code, const char *text, size_t length, uint32_t kibibytes_max, apus_pcre2_meter *meter) {
    pcre2_match_data *match = pcre2_match_data_create(1, NULL);
    pcre2_match_context *limits = pcre2_match_context_create(NULL);
    int result = PCRE2_ERROR_NOMEMORY;
    if (match != NULL && limits != NULL) {
        pcre2_set_callout(limits, apus_pcre2_charge, meter);
        pcre2_set_heap_limit(limits, kibibytes_max);
        result = pcre2_match(code, (PCRE2_SPTR)text, length, 0, 0, match, limits);
    }
    pcre2_match_context_free(limits);
    pcre2_match_data_free(match);
    return result >= 0 ? 1 : result == PCRE2_ERROR_NOMATCH ? 0 : -1;
}

#endif
