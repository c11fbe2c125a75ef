// SPDX-License-Identifier: BSD-3-Clause
// One run of relaycall with one relay or two: loop, drivers, signals, and an end in good order. A
// verb gives its hooks and gets events; whatever ends it goes through session_finish, which
// withdraws what the relays hold and waits for the confirmation, shortly.
#pragma once

#include "endpoint/io/driver_way.h"
#include "endpoint/account/identity.h"
#include "endpoint/relaycall/relaycall.h"
#include "endpoint/relaycall/resolve_again.h"
#include "endpoint/relaycall/way_words.h"

#include <uv.h>

struct session_relay {
	struct session *session;
	struct endpoint_driver *driver;
	struct endpoint *core;
	struct endpoint_config config;
	struct resolve_again again;               // while the relay is silent
	struct way_words_silence silence;         // that was told
	char text[ENDPOINT_CONTACT_NAME_MAX + 8]; // for messages
	bool hopeless;                            // it refuses for good
};

struct session {
	const struct relaycall_options *options;
	uv_loop_t loop;
	uv_signal_t signals[3];
	uv_timer_t timer;   // of the verb
	uv_timer_t closing; // the loop's end, outside of all callbacks
	struct session_relay relays[ENDPOINT_CONTACT_RELAYS_MAX];
	size_t relay_count;
	uint32_t open_timeout_ms; // as in endpoint.h
	int code;
	bool ending;
	unsigned leaving; // withdrawals that no relay has confirmed yet
	bool patient;     // waits for a name that cannot be resolved yet

	void *context;
	void (*event)(struct session_relay *relay, const struct endpoint_event *event);
	void (*due)(struct session *session);         // session_wake's time has come
	void (*interrupted)(struct session *session); // tell; session_finish follows
	// The run ends: withdraw what the verb holds besides. True: session_left follows.
	bool (*leave)(struct session *session);
	void (*ended)(struct session *session); // close what is left of the verb's handles
};

// Resolves the relays' names and makes loop and drivers. One relay that is found is enough. An exit
// code other than RELAYCALL_OK: said why, nothing to clean up.
int session_begin(struct session *session, const struct relaycall_options *options,
	const struct identity *identity, const struct endpoint_contact_relay *relays, size_t count);
// Runs until session_finish, and returns its code.
int session_run(struct session *session);
// Ends the run in order. Again is harmless; the first code counts.
void session_finish(struct session *session, int code);
// What `leave` has withdrawn is confirmed, or given up.
void session_left(struct session *session);

// Catches the signals that end a run, on handles[3]. If SIGHUP was ignored when the program began
// (nohup), it stays so, and the program outlives its terminal.
void session_catch(uv_loop_t *loop, uv_signal_t handles[3], uv_signal_cb caught, void *data);

struct endpoint_time session_now(void);
// `due` is called at this time (monotonic ms); ENDPOINT_NEVER: not.
void session_wake(struct session *session, uint64_t at_ms);

// What the events that concern the relay mean, in words on stderr: true when the verb cannot go on
// (and session_finish was called).
bool session_trouble(struct session_relay *relay, const struct endpoint_event *event, bool patient);
// A transport address as text.
const char *session_transport_text(
	const struct endpoint_transport *transport, char *text, size_t size);
// A line of JSON to stdout at once; takes the reference.
struct json_t;
void session_print_json(struct json_t *object);
