// SPDX-License-Identifier: BSD-3-Clause
// Sends a short text in place of a dummy packet, so that an observer cannot tell when it is sent.
// The user's listener sends such dummy packets constantly, as cover traffic (cover.h). This module
// hands the text to that listener, which may be in another process, and uses no network itself.
#pragma once

#include "endpoint/client/send/sending.h"

// Tries to hand the message `s` to the listener, which sends it in place of a dummy packet. This
// works only if the route chosen for the message is a single onion-routed packet (ROUTE_BOX).
//
// Returns true if the listener has taken the message. Otherwise returns false, and the caller sends
// the message normally. If a listener is running, the user is told why it was not used.
//
// If the user has forbidden normal sending (s->covered_only), the function never returns false. It
// ends the send with an error instead, and returns true.
bool send_covered(struct sending *s);
