// SPDX-License-Identifier: BSD-3-Clause
// The command line of relayload. Main thread.
#pragma once

#include "perf/relayload/uplink.h"

enum { ARGUMENTS_THREADS_MAX = 256 };

struct arguments {
	struct engine_plan plan;
	struct sockets_sources sources[2]; // IPv4 and IPv6
	struct uplink uplink;
	const char *af_xdp;      // the interface; NULL: kernel sockets
	const char *relayctl;    // a command; NULL: none
	unsigned start, calls;   // of the first trial, and at most
	unsigned time_limit;     // seconds
	double seconds;          // of a trial
	double loss;             // tolerated, in percent
	const char *json, *plot; // paths; NULL: none
	bool version;            // --version: nothing else is filled in
	char credential[1024];   // the secret or the password
};

// Reads the arguments and the credential, and resolves the server. Ends the program on an error.
void arguments_parse(int argc, char **argv, struct arguments *out);
