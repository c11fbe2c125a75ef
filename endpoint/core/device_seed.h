// SPDX-License-Identifier: BSD-3-Clause
// Lets a restarted program take over the leases (registrations at the relay) of its previous run.
// The relay tells the leases of one user apart by their device ids, so the program must use the
// same ids again.
#pragma once

#include "endpoint/endpoint.h"

// Makes the endpoint derive the device ids of later leases from `seed`, so that the same seed gives
// the same ids after a restart. The ids still change whenever the client's address rotates. Two
// running endpoints must not share a seed. With seed 0, device ids are random.
void core_set_device_seed(struct endpoint *e, uint64_t seed);
