// SPDX-License-Identifier: BSD-3-Clause
// The series of tenants. They can outgrow a message to relay-front, so they travel in a memfd.
#pragma once

struct tenants;

// Returns a descriptor with the series as text, or -1 if there are none. tenants may be NULL.
[[nodiscard]] int tenant_series_open(const struct tenants *tenants);
