// SPDX-License-Identifier: BSD-3-Clause
// What the walk function of a row hands a value to, piece by piece. The value alone has to decide
// the bytes and their order. Both stay the same between versions, because a control plane compares
// its digests with those of an older dataplane. Private to lib/config; difference.c has the code.
#pragma once

#include <stddef.h>

struct config_feed;

// Hands over bytes without padding among them.
void config_feed_bytes(struct config_feed *feed, const void *data, size_t size);

// Hands over a text and its length, but not what lies behind its end. size: of its array.
void config_feed_text(struct config_feed *feed, const char *text, size_t size);

// Hands over the length of a list, cut to `most`, and returns it.
unsigned config_feed_count(struct config_feed *feed, unsigned count, unsigned most);
