// SPDX-License-Identifier: BSD-3-Clause
// Sends a short text in place of a dummy packet, so that an observer cannot tell when it is sent.
// The user's listener sends such dummy packets constantly, as cover traffic (cover.h). This module
// hands the text to that listener, which may be in another process, and uses no network itself.
#pragma once

#include "endpoint/client/sending.h"

// Tries to hand the message to the listener, for sending as cover traffic. This works only if
// s->route is ROUTE_BOX, a single onion-routed packet.
//
// Returns true if the caller has nothing more to do. Either the listener has the message, or the
// message requires cover (s->covered_only) and has failed.
//
// Returns false if the caller must send the message without cover. If the listener is running, the
// user is told why.
bool send_covered(struct sending *s);
