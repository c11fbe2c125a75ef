// SPDX-License-Identifier: BSD-3-Clause
// A file to a contact that is there now, by the best path between the two (phone_streams.h). It
// goes on by itself if the network changes or is away for some minutes.
#pragma once

#include "endpoint/relaycall/relaycall.h"
#include "endpoint/relaycall/sent_file.h"

enum {
	DIRECT_LEAST = 1 << 20, // smaller files take the usual way, which is ready sooner
	DIRECT_NO_WAY = -10,
	DIRECT_GONE = -11,
};

// DIRECT_NO_WAY: the contact is away, or its program is too old for this; nothing was said.
// DIRECT_GONE: it has left in the middle, and was waited for. Else the exit code, with all said.
int direct_send(const struct relaycall_options *options, const struct endpoint_contact *contact,
	struct sent_file *file, const struct endpoint_offer *offer, bool progress);
