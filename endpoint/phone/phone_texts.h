// SPDX-License-Identifier: BSD-3-Clause
// The reason codes of the ends of calls.
#pragma once

#include "endpoint/phone/phone.h"
#include "endpoint/reasons.h"

enum reason_code phone_end_reason(enum phone_end why);
