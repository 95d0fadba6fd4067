#include "CRegularExpression.h"

#include <re2/re2.h>

#include <cstring>
#include <new>

// In the worst case, each byte of a text takes a step for each instruction.
static const int instructions_max = 40000;

struct CRegularExpression {
    re2::RE2 pattern;

    CRegularExpression(const re2::StringPiece &text, const re2::RE2::Options &options) : pattern(text, options) {}
};

struct CRegularExpression *c_regular_expression_create(const char *pattern, size_t length) {
    re2::RE2::Options options(re2::RE2::Quiet);
    auto *expression = new (std::nothrow) CRegularExpression(re2::StringPiece(pattern, length), options);
    if (expression != nullptr && (!expression->pattern.ok() || expression->pattern.ProgramSize() > instructions_max)) {
        delete expression;
        return nullptr;
    }
    return expression;
}

bool c_regular_expression_matches(const struct CRegularExpression *expression, const char *text, size_t length) {
    return re2::RE2::FullMatch(re2::StringPiece(text, length), expression->pattern);
}

bool c_regular_expression_occurs(const struct CRegularExpression *expression, const char *text, size_t length) {
    return re2::RE2::PartialMatch(re2::StringPiece(text, length), expression->pattern);
}

int c_regular_expression_size(const struct CRegularExpression *expression) { return expression->pattern.ProgramSize(); }

bool c_literal_occurs(const void *part, size_t part_length, const void *text, size_t length) {
    return memmem(text, length, part, part_length) != nullptr;
}

void c_regular_expression_destroy(struct CRegularExpression *expression) { delete expression; }
