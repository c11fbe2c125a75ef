// SPDX-License-Identifier: BSD-3-Clause
// Lets a restarted program take over the leases (registrations at the relay) of its previous run.
#pragma once

#include "endpoint/endpoint.h"

// Makes the endpoint derive the device id of each later lease from `seed` and the epoch's secret
// key. Two running endpoints must not share a seed. With seed 0, device ids are random.
void core_set_device_seed(struct endpoint *e, uint64_t seed);
