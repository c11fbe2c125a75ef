// SPDX-License-Identifier: BSD-3-Clause
// The settings of the configuration section [push], for push notifications. The control plane
// passes the struct as raw bytes to relay-services, the daemon that sends the pushes. So the struct
// has no padding, and each string is filled up with zeros.
#pragma once

#include "lib/net/address.h"

enum { CONFIG_PUSH_APPS = 4, CONFIG_PUSH_RANGES = 16, CONFIG_PUSH_TEXT_SIZE = 108 };

struct config_apns {
	char team[12], key_id[12];
	char file[CONFIG_PUSH_TEXT_SIZE];
	// The app ids ("topics") for Apple's push service APNs, optionally followed by the URL of
	// the APNs server. A space precedes each item, as in " org.example.chat https://HOST".
	char topics[320];
};

struct config_push {
	unsigned enabled; // 1 if push notifications are turned on, else 0
	// Seconds that the relay waits for a device to fetch an offline message, before it sends a
	// push.
	unsigned delay;
	char contact[CONFIG_PUSH_TEXT_SIZE], gateway[CONFIG_PUSH_TEXT_SIZE];
	char apns_url[CONFIG_PUSH_TEXT_SIZE], fcm_url[CONFIG_PUSH_TEXT_SIZE];
	char ca[CONFIG_PUSH_TEXT_SIZE];
	struct config_apns apns[CONFIG_PUSH_APPS];
	char fcm[CONFIG_PUSH_APPS][CONFIG_PUSH_TEXT_SIZE];
	struct net_prefix allow[CONFIG_PUSH_RANGES], deny[CONFIG_PUSH_RANGES];
	unsigned apns_count, fcm_count, allow_count, deny_count;
};
static_assert(sizeof(struct config_push) == 3572, "crosses a process boundary");
