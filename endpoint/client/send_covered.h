// SPDX-License-Identifier: BSD-3-Clause
// Sends a short text in place of a dummy packet, so that an observer cannot tell when it is sent.
// The user's listener sends such dummy packets constantly, as cover traffic (cover.h). This module
// hands the text to that listener, which may be in another process, and uses no network itself.
#pragma once

#include "endpoint/client/sending.h"

// Tries to hand the message to the listener, which sends it in place of a dummy packet. This works
// only for a message that is to go as one onion-routed packet (ROUTE_BOX).
//
// Returns true if the caller has nothing more to do: the listener has the message, or the send has
// failed because s->covered_only forbids any other way.
//
// Returns false if the caller must send the message in the normal way. If a listener is running,
// the user is told why it was not used.
bool send_covered(struct sending *s);
