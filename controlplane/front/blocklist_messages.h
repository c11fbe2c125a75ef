// SPDX-License-Identifier: BSD-3-Clause
// The message by which the control plane sends the source address blocklist to relay-services and
// relay-front. The message body is only its type. The block and allow rules come in an attached
// memfd (SCM_RIGHTS), as an array of struct api_guard_rule.
#pragma once

enum {
	DESK_RULES = 96, // the message's type; extends enum desk_type
	// Feature bit. A program sends it to tell the control plane that it accepts the blocklist
	// message, DESK_RULES.
	// The bit goes in desk_hello.forwards (relay-services) or front_report.takes (relay-front).
	DESK_HELLO_RULES = 1024,
};
