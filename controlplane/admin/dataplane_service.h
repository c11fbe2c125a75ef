// SPDX-License-Identifier: BSD-3-Clause
// Explains why the dataplane is not available, for the log and for warnings.
#pragma once

struct dataplane_link;

// Returns a static string that says why the dataplane is not available. The same fault always gives
// the same pointer. Pass NULL if the link to the dataplane is not open yet.
const char *dataplane_service_trouble(const struct dataplane_link *link);
