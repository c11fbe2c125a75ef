// SPDX-License-Identifier: BSD-3-Clause
// The message that carries the guard's rules, which block or allow source addresses. The control
// plane sends it on desk.sock to relay-services, and on front.sock to relay-front. It contains only
// its type, and passes a memfd (SCM_RIGHTS) that holds an array of struct api_guard_rule.
#pragma once

enum {
	DESK_RULES = 96, // the message's type; extends enum desk_type
	// Feature bit in desk_hello.forwards and front_report.takes: the program accepts
	// DESK_RULES.
	DESK_HELLO_RULES = 1024,
};
