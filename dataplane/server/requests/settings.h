// SPDX-License-Identifier: BSD-3-Clause
// What of the configuration changes while the workers run: relayed ports, channel numbers, rest.
//
// The control plane sends all of it (API_SETTINGS), and the external addresses behind 1:1 NAT
// (API_EXTERNAL_SET). Both go to the workers by publish.h.
//
// Which ports are relayed is one atomic word in table/relay_ports.h beside that, and a map of the
// steering programs: the earlier range stays in both until its last allocation has ended.
// All functions: main lcore.
#pragma once

#include "dataplane/api/messages.h"

#include <stdint.h>

struct command_request;
struct dataplane;
struct ledger_summary;
struct steer_handles;

enum {
	// A port of the earlier range may still be promised to somebody: a TURN reservation lives
	// 30 s.
	SETTINGS_EARLIER_MS = 60 * 1000,
	SETTINGS_LOOK_MS = 5 * 1000, // between two looks at who still lives there
};

// API_SETTINGS. 0: nothing to do, all workers go by it already. 1: on its way to the workers; the
// last of them answers the request. -EAGAIN: workers are still busy with the change before.
// -ERANGE: the ports have no sink sockets. Other errno as struct api_settings says, or of the
// kernel; then nothing has changed.
int settings_set(struct dataplane *dataplane, const struct api_settings *settings,
	const struct command_request *from);
// API_EXTERNAL_SET: the same.
int settings_external(struct dataplane *dataplane,
	const struct api_external external[API_EXTERNAL_MAX], const struct command_request *from);
// API_STUN_SET: the same.
int settings_stun(struct dataplane *dataplane, const struct api_stun *stun,
	const struct command_request *from);
// Admits the relayed ports and channel numbers that the last dataplane's calls use, even if the
// configuration file no longer has them. Call it before the replay.
void settings_restore(struct dataplane *dataplane, const struct ledger_summary *summary);
// Once per turn of the loop: gives the earlier range up when nobody has a port there any more.
void settings_tick(struct dataplane *dataplane);
