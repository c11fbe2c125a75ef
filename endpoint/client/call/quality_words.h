// SPDX-License-Identifier: BSD-3-Clause
// How our voice is sent, and why, in words: that of JSON, which stays, and those for people.
#pragma once

#include "endpoint/phone/phone_quality.h"

const char *quality_words_why(enum phone_quality_why why);
const char *quality_words_where(enum phone_quality_where where);

enum { QUALITY_WORDS_SIZE = 160 };
// "quality: 16 kbit/s with copies: your uplink loses 6 %".
const char *quality_words_line(const struct phone_quality *quality, char text[QUALITY_WORDS_SIZE]);
