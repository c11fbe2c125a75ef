// SPDX-License-Identifier: BSD-3-Clause
// Hands a short hidden text to the listener that has cover traffic (cover.h), in this process or in
// another one. The sender itself then uses no network.
#pragma once

#include "endpoint/client/sending.h"

// Tries to send a message inside the listener's cover traffic, as a stage of the operation. That
// works only if the message's first route is a box (a single onion-routed packet). If it does not
// work and the message demands cover, the message fails. Returns true in both cases. Returns false
// if the caller has to send the message itself, without cover. If a listener with cover traffic
// runs, a notice then tells the user why.
bool send_covered(struct sending *s);
