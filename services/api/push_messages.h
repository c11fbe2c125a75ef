// SPDX-License-Identifier: BSD-3-Clause
// Messages about push notifications, between the control plane and the daemon relay-services. They
// extend the protocol of ../messages.h, on the socket <run>/desk.sock. They are sent only if [push]
// is enabled.
#pragma once

#include "lib/config/push.h"
#include "lib/wire/services_wake.h"

enum {
	CONTROL_PUSH = 32, // the first of this file's message types, which extend enum control_type
	CONTROL_PUSH_REPORT,
	// The most apps that can have a push key. Arrays of this size hold the APNs apps in the
	// first half, and the FCM apps in the second.
	PUSH_APPS = 2 * CONFIG_PUSH_APPS,
	PUSH_PLATFORMS = 3,
	PUSH_TROUBLE_SIZE = 284,
};

// Gives relay-services the push settings and the keys for APNs and FCM. The control plane sends it
// before each CONTROL_SETTINGS. It also passes an in-memory file (SCM_RIGHTS), in which unsent
// pushes survive a restart of relay-services.
struct control_push {
	uint32_t type;
	struct config_push config;
	struct control_push_key {
		// 0, or the errno if the control plane could not read this APNs or FCM key.
		int32_t error;
		char text[8192];
	} keys[PUSH_APPS];
};
static_assert(sizeof(struct control_push) == 4 + sizeof(struct config_push) + 65568,
	"crosses a process boundary");

// The possible outcomes of a push. In two of them, the relay has not sent the push:
// - blocked: the destination is an internal host, which the relay refuses to contact;
// - paused: the app's pushes are suspended after failures, or the queue for the provider's server
//   is too long.
#define PUSH_RESULTS(X)        X(accepted) X(gone) X(throttled) X(failed) X(rejected) X(blocked) X(paused)
#define PUSH_ENUM_RESULT(name) PUSH_##name,
enum push_result { PUSH_RESULTS(PUSH_ENUM_RESULT) PUSH_RESULT_COUNT };

// Statistics of wake-ups: pushes that tell a device to fetch its offline messages (wake/).
// - waiting: wake-ups that are pending now;
// - merged: wake-ups that were combined with another one;
// - followed: wake-ups after which the device fetched its messages;
// - abandoned: wake-ups that the relay gave up;
// - limited: requests that a rate limit refused;
// - full: requests refused because a table or queue was full.
#define WAKE_COUNTERS(X)        X(waiting) X(merged) X(followed) X(abandoned) X(limited) X(full)
#define WAKE_ENUM_COUNTER(name) WAKE_##name,
enum wake_counter { WAKE_COUNTERS(WAKE_ENUM_COUNTER) WAKE_COUNTER_COUNT };

// The error text with which Apple's Web Push server refuses the relay's VAPID token (RFC 8292). The
// likely cause is a bad `contact` setting in [push], or a wrong system clock.
#define PUSH_BAD_CONTACT "BadJwtToken"

// Push statistics, which relay-services sends every second.
struct control_push_report {
	uint32_t type;
	// The relay pauses an app's pushes after failures. This is the longest remaining pause on
	// each platform (APNs, FCM, Web Push), in seconds. The index is enum services_platform
	// minus 1.
	uint32_t paused_s[PUSH_PLATFORMS];
	uint64_t waiting[PUSH_PLATFORMS], results[PUSH_PLATFORMS][PUSH_RESULT_COUNT];
	uint64_t wakes[WAKE_COUNTER_COUNT];
	// The current fault of each platform (APNs, FCM, Web Push).
	struct control_push_trouble {
		// Tells the operator why pushes fail on this platform. Empty if there is no fault.
		char text[PUSH_TROUBLE_SIZE];
		// The cause of the latest failure on this platform. For Web Push, it is set only
		// while a server keeps failing.
		struct services_wake_reason reason;
	} troubles[PUSH_PLATFORMS];
};
static_assert(sizeof(struct control_push_report) == 1216, "crosses a process boundary");
