// Written by `scripts/console.py --embed`. Do not edit.

#include "CConsole.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char icon_svg[] = {
#embed "../Console/Site/icon.svg"
};
static const unsigned char index_html[] = {
#embed "../Console/Site/index.html"
};

static const apus_console_file files[] = {
    {"icon.svg", icon_svg, sizeof icon_svg},
    {"index.html", index_html, sizeof index_html},
};

const apus_console_file *apus_console_file_at(size_t index) {
    return index < sizeof files / sizeof *files ? &files[index] : NULL;
}
