// SPDX-License-Identifier: BSD-3-Clause
// Converts the cause of a call's end to the reason code (endpoint/reasons.h) that the application
// gets.
#pragma once

#include "endpoint/phone/phone.h"
#include "endpoint/reasons.h"

enum reason_code phone_end_reason(enum phone_end why);
