// SPDX-License-Identifier: BSD-3-Clause
// Reads what kind an interface is, and the state of a bond or of its member.
#pragma once

#include "lib/net/interface_verdict.h"

#include <stddef.h>

// Parses the payload of rtnetlink's attribute IFLA_LINKINFO. Fills the members kind and master_kind
// of *out, and bond and member where they apply. A member without a readable state is inactive.
void link_info_read(const void *data, size_t length, struct interface_facts *out);
