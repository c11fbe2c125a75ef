// SPDX-License-Identifier: BSD-3-Clause
// The message that carries the rules that block or allow source addresses. The control plane sends
// it on desk.sock to relay-services, and on front.sock to relay-front. The message contains only
// its type, and passes a memfd (SCM_RIGHTS) that holds an array of struct api_guard_rule.
#pragma once

enum {
	DESK_RULES = 96, // the message's type; extends enum desk_type
	// Feature bit by which a program announces that it accepts DESK_RULES. relay-services sets
	// it in its hello (desk_hello.forwards), and relay-front in its report
	// (front_report.takes).
	DESK_HELLO_RULES = 1024,
};
