// SPDX-License-Identifier: BSD-3-Clause
// The message by which the control plane sends the source address blocklist to relay-services and
// relay-front. The message body is only its type. The block and allow rules come in an attached
// memfd (SCM_RIGHTS), as an array of struct api_guard_rule. The message passes on desk.sock
// (relay-services) and on front.sock (relay-front).
#pragma once

enum {
	// The message's type number. It must differ from all other types on the same sockets, such
	// as those in enum control_type.
	CONTROL_RULES = 96,
};
