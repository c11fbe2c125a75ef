// SPDX-License-Identifier: BSD-3-Clause
// Ends a call without a message. The rules of endpoint.h for threads and callbacks apply.
#pragma once

#include "endpoint/endpoint.h"

// Drops a call that is open or being opened. Unlike endpoint_close, it tells neither the relay nor
// the peer. The relay ends the call when the peer closes it, or when our keepalives are missing.
void core_call_forget(struct endpoint *endpoint, uint64_t call);
