// SPDX-License-Identifier: BSD-3-Clause
// Sends a short text inside cover traffic: the dummy packets that the user's running `listen` sends
// constantly (cover.h). The sending operation hands the text to that listener, which may be in
// another process. The operation itself then uses no network.
#pragma once

#include "endpoint/client/sending.h"

// Tries to send a message inside the listener's cover traffic, as the operation's next asynchronous
// step. That is possible only if the message's first route is a box (a single onion-routed packet).
// Returns true if the listener has taken the message. Also returns true if the message demands
// cover and cannot get it; the message then fails. Returns false if the caller has to send the
// message itself, without cover. If a listener with cover traffic is running, a notice then tells
// the user why.
bool send_covered(struct sending *s);
