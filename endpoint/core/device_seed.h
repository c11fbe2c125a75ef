// SPDX-License-Identifier: BSD-3-Clause
// Lets a restarted program take over the leases (registrations at the relay) of its previous run.
// The relay tells the leases of one user apart by their device ids, so the program must use the
// same ids again.
#pragma once

#include "endpoint/endpoint.h"

// Sets the seed from which the client `e` derives the device ids of new leases. The same seed gives
// the same ids after a restart. With seed 0, the ids are random. Two running clients must not share
// a seed.
//
// Even with a seed, the ids change periodically, together with the pseudonymous address that the
// client registers.
void core_set_device_seed(struct endpoint *e, uint64_t seed);
