// SPDX-License-Identifier: BSD-3-Clause
// What relaycall's verbs share: options of the command line and exit codes. One thread.
#pragma once

#include "endpoint/client.h"
#include "endpoint/contact.h"

enum {
	RELAYCALL_OK = BR_OK,
	RELAYCALL_FAILED = BR_ERROR,
	RELAYCALL_USAGE = BR_INVALID,
	RELAYCALL_UNREACHABLE = BR_UNREACHABLE, // the relay does not answer, or will not have us
	RELAYCALL_PEER = BR_PEER, // the peer is not there, does not answer, or declines
	RELAYCALL_INTERRUPTED = 130,
};

enum { RELAYCALL_OPTIONS_MAX = 64 };

struct relaycall_options {
	const char *values[RELAYCALL_OPTIONS_MAX]; // by the rows of options.c; NULL: not given
	bool version;
	const char *identity; // --identity; NULL: the usual place
	bool json;            // -j
	// --relay, --relay-key; --second-relay, --second-relay-key. No address: not given
	struct endpoint_contact_relay relays[ENDPOINT_CONTACT_RELAYS_MAX];
	bool no_second_relay; // --no-second-relay
	bool nearest;         // --nearest
	bool qr;              // --qr
	const char *qr_file;  // --qr-file
	const char *app;      // NULL: not given
	bool fingerprint;     // --fingerprint
	bool ask;             // --ask
	bool silent;          // --silent
	const char *text;     // --text
	unsigned flags;       // of br_send_text
	const char *in;       // --in: a file or a signal; NULL: the microphone
	const char *out;      // --out: a file or "none"; NULL: the loudspeakers
	const char *device;   // --device: ALSA's name; NULL: "default"
	const char *stats;    // --stats: a file; NULL: none
	bool relay_only;      // --relay-only
	bool hidden;          // --hidden
	bool cover;           // --cover always
	bool cover_call;      // --cover call
	bool has_cover_interval;
	bool lend, borrow;                  // --lend, --borrow
	bool has_relay_after;               // --relay-after
	struct endpoint_contact_relay stun; // --stun
	bool no_search;                     // --no-search
	bool quic;                          // --quic
	bool has_probe_rate;                // --probe-rate
	bool hangup_at_end;                 // --hangup-at-end
	bool muted;                         // --muted
	bool automatic;                     // --auto
	bool verbose;                       // -v
	bool patient;                       // --long
	const char *operand[4];             // words behind the verb
	const char *first[18]; // the first option of each kind (TAKES_, by its bit); NULL: none
};

// Each runs one verb, prints to stdout (errors and progress to stderr) and returns the exit code.
int relaycall_id(const struct relaycall_options *options);
int relaycall_contacts(const struct relaycall_options *options);
int relaycall_account(const struct relaycall_options *options);
int relaycall_devices(const struct relaycall_options *options);
int relaycall_name(const struct relaycall_options *options);
int relaycall_lan(const struct relaycall_options *options);
int relaycall_listen(const struct relaycall_options *options);
int relaycall_send(const struct relaycall_options *options);
int relaycall_mail(const struct relaycall_options *options);
int relaycall_sent(const struct relaycall_options *options);
int relaycall_wake(const struct relaycall_options *options);
// Prints a BR_WAKING.
void relaycall_show_waking(const struct br_event *event, bool json);
int relaycall_call(const struct relaycall_options *options);
int relaycall_answer(const struct relaycall_options *options);
int relaycall_room(const struct relaycall_options *options);
int relaycall_room_join(const struct relaycall_options *options, const char *room);
int relaycall_token(const struct relaycall_options *options);
int relaycall_netcheck(const struct relaycall_options *options);

// Kinds of options, by which a verb says what it takes.
enum {
	TAKES_RELAY = 1,
	TAKES_KEY = 2,
	TAKES_KNOWN = 4,
	TAKES_SEND = 8,
	TAKES_NETWORK = 16,   // --tokens, --epoch, --no-lan
	TAKES_ID = 32,        // what only id takes
	TAKES_ASKING = 64,    // --ask, --once, --silent
	TAKES_PATIENCE = 128, // --timeout
	TAKES_CALL = 256,     // what only call and answer take
	TAKES_ANSWER = 512,
	TAKES_NETCHECK = 1024, // --long
	TAKES_HIDDEN = 2048,   // --hidden
	TAKES_VERBOSE = 4096,  // -v
	TAKES_COVER = 8192,    // --cover
	TAKES_FILES = 16384,   // --dir, --limit
	TAKES_POST_QUANTUM = 32768,
	TAKES_BORROW = 65536,
	TAKES_MUTED = 131072,
};

// Reads the options of the command line and sets TAKES_ bits of *given; optind is the first word
// then. -1: go on; else the exit code: everything was said.
int relaycall_read_options(
	int argc, char **argv, struct relaycall_options *options, unsigned *given);
// Passes each given option that is a setting of the client to br_set. Returns its result.
int relaycall_apply_options(const struct relaycall_options *options, struct br *br);
// Says what is wrong and where there is help; returns RELAYCALL_USAGE. detail: NULL, none.
int relaycall_wrong_usage(const char *what, const char *detail);
extern const char relaycall_usage[];

// "relaycall: ..." and a newline to stderr; returns code.
int relaycall_fail(int code, const char *format, ...) __attribute__((format(printf, 2, 3)));
