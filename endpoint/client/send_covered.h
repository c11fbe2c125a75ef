// SPDX-License-Identifier: BSD-3-Clause
// Hands a short hidden text to the listener that has cover traffic (cover.h), in this process or in
// another one. The sender itself then uses no network.
#pragma once

#include "endpoint/client/sending.h"

// Runs the first route as a stage if the listener can cover it, or fails a message that demands
// cover. Returns false if the route has to run as usual. A notice then says what is not covered.
bool send_covered(struct sending *s);
