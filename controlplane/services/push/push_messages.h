// SPDX-License-Identifier: BSD-3-Clause
// Messages about push notifications, between the control plane and the daemon relay-services. They
// extend the protocol of ../messages.h, on the socket <run>/desk.sock. They are sent only if [push]
// is enabled and relay-services has announced DESK_HELLO_PUSHES in its first message (the hello).
// So an older release never receives them.
#pragma once

#include "lib/config/push.h"
#include "lib/wire/services_wake.h"

enum {
	DESK_PUSH = 32, // the first of this file's message types, which extend enum desk_type
	DESK_PUSH_REPORT,
	// Feature bit in the hello (desk_hello.forwards): relay-services can send pushes.
	DESK_HELLO_PUSHES = 4,
	// Feature bit in desk_hello.forwards: relay-services can keep its unsent pushes in an
	// in-memory file from the control plane. They then survive a restart of relay-services.
	DESK_HELLO_BACKLOG = 64,
	// The most apps that can have a push key. Arrays of this size hold the APNs apps in the
	// first half, and the FCM apps in the second.
	PUSH_APPS = 2 * CONFIG_PUSH_APPS,
	PUSH_PLATFORMS = 3,
	PUSH_TROUBLE_SIZE = 284,
};

// Gives relay-services the push settings and the keys for APNs and FCM. The control plane sends it
// before each DESK_SETTINGS. If relay-services has announced DESK_HELLO_BACKLOG, the message also
// passes the file for unsent pushes (SCM_RIGHTS).
struct desk_push {
	uint32_t type;
	struct config_push config;
	struct desk_push_key {
		int32_t error; // the errno of reading the file
		char text[8192];
	} keys[PUSH_APPS];
};
static_assert(sizeof(struct desk_push) == 4 + sizeof(struct config_push) + 65568,
	"crosses a process boundary");

// The possible outcomes of a push. `blocked` means that the relay refused to contact the
// destination, because it is an internal host. `paused` means that a limit kept the push from being
// sent.
#define PUSH_RESULTS(X)        X(accepted) X(gone) X(throttled) X(failed) X(rejected) X(blocked) X(paused)
#define PUSH_ENUM_RESULT(name) PUSH_##name,
enum push_result { PUSH_RESULTS(PUSH_ENUM_RESULT) PUSH_RESULT_COUNT };

// The counters of the module that decides when to wake a device by a push (wake/). `waiting` is a
// gauge.
#define WAKE_COUNTERS(X)        X(waiting) X(merged) X(followed) X(abandoned) X(limited) X(full)
#define WAKE_ENUM_COUNTER(name) WAKE_##name,
enum wake_counter { WAKE_COUNTERS(WAKE_ENUM_COUNTER) WAKE_COUNTER_COUNT };

// The error reason that Apple's Web Push server returns if it refuses the relay's VAPID claims (RFC
// 8292).
#define PUSH_BAD_CONTACT "BadJwtToken"

// Push statistics, which relay-services sends every second.
struct desk_push_report {
	uint32_t type;
	// The relay pauses an app's pushes after failures. This is the longest remaining pause on
	// each platform (APNs, FCM, Web Push), in seconds. The index is enum services_platform
	// minus 1.
	uint32_t paused_s[PUSH_PLATFORMS];
	uint64_t waiting[PUSH_PLATFORMS], results[PUSH_PLATFORMS][PUSH_RESULT_COUNT];
	uint64_t wakes[WAKE_COUNTER_COUNT];
	struct desk_push_trouble {
		char text[PUSH_TROUBLE_SIZE]; // the fault, for the operator; empty if there is none
		// The reason for the latest failure. For Web Push, it is set only while a server
		// keeps failing. Release 0.3 treats these bytes as the unused end of `text`.
		struct services_wake_reason reason;
	} troubles[PUSH_PLATFORMS];
};
static_assert(sizeof(struct desk_push_report) == 1216, "crosses a process boundary");
