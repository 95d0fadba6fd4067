#ifndef C_REGULAR_EXPRESSION_H
#define C_REGULAR_EXPRESSION_H

#include <stdbool.h>
#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

/// A compiled pattern. Several threads may use it at the same time.
struct CRegularExpression;

/// Compiles a pattern of `length` bytes. Returns null if the syntax is invalid or the pattern would use too much
/// memory.
struct CRegularExpression *c_regular_expression_create(const char *pattern, size_t length);

/// Whether the pattern matches the whole text. Takes time proportional to its length.
bool c_regular_expression_matches(const struct CRegularExpression *expression, const char *text, size_t length);

/// Whether the pattern matches a part of the text, which need not be valid UTF-8.
bool c_regular_expression_occurs(const struct CRegularExpression *expression, const char *text, size_t length);

/// The number of instructions of the compiled pattern.
int c_regular_expression_size(const struct CRegularExpression *expression);

/// Whether `part` occurs in `text`. Takes time proportional to their lengths.
bool c_literal_occurs(const void *part, size_t part_length, const void *text, size_t length);

void c_regular_expression_destroy(struct CRegularExpression *expression);

#ifdef __cplusplus
}
#endif

#endif
