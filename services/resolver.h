// SPDX-License-Identifier: BSD-3-Clause
// Answers the control plane's DNS look-ups.
#pragma once

#include "services/api/resolver_messages.h"

// Connects to the control plane's resolver.sock in the folder `run`. Does nothing if it is already
// connected, or if the socket does not exist. A thread then answers look-ups until the control
// plane hangs up. The event loop calls this every second.
void resolver_connect(const char *run);
