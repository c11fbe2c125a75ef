// SPDX-License-Identifier: BSD-3-Clause
// Asks the kernel whether this machine has a BGP connection, whichever daemon owns it.
#pragma once

#include <linux/inet_diag.h>

// Returns 1 if a TCP connection with port 179 (BGP) is established, 0 if none is, or a negative
// errno. `last` caches the connection that was found, because a search walks all TCP sockets. Zero
// *last before the first call.
int bgp_is_connected(struct inet_diag_msg *last);
