// SPDX-License-Identifier: BSD-3-Clause
// Lets a restarted program take over the leases (registrations at the relay) of its previous run.
// The relay tells the leases of one user apart by their device ids, so the program must use the
// same ids again.
#pragma once

#include "endpoint/endpoint.h"

// Makes the endpoint derive the device id of each later lease from `seed` and the secret key of the
// lease's epoch. An epoch is the period after which a client's address changes. Two running
// endpoints must not share a seed. With seed 0, device ids are random.
void core_set_device_seed(struct endpoint *e, uint64_t seed);
