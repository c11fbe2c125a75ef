// SPDX-License-Identifier: BSD-3-Clause
// The message by which the control plane sends the source address blocklist to relay-services and
// relay-front. The message body is only its type. The block and allow rules come in an attached
// memfd (SCM_RIGHTS), as an array of struct api_guard_rule.
#pragma once

enum {
	DESK_RULES = 96, // the message's type; extends enum desk_type
	// The feature bit by which a program tells the control plane that it accepts the blocklist.
	// relay-services sets it in desk_hello.forwards, and relay-front in front_report.takes.
	DESK_HELLO_RULES = 1024,
};
