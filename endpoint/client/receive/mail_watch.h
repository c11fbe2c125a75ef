// SPDX-License-Identifier: BSD-3-Clause
// The fetch loop. A listener fetches at its beginning, when the relay says that a letter has come
// or is there again after a silence, and every 15 minutes. Of the listeners of one identity,
// br_listen comes first. br_receive hears no relay, so each of its rounds waits at the relay.
// Files load beside these rounds, so that no text waits for one.
#pragma once

#include "endpoint/client/mailbox/mailing.h"

struct mail_watch {
	struct mailing *mailing;                 // NULL: not begun
	struct mailing *downloads;               // NULL: no file has come yet
	bool has_files;                          // for its next round
	void (*hurry)(struct mail_watch *watch); // begins a round of letters
	struct mail_watch *leader;               // fetches for a child; else NULL
	struct timer timer, look;
	uint8_t own_key[MAIL_KEY_SIZE]; // the identity key at the last look
	struct operation *op;
	int lock;   // on the identity file, if this is `listen`; else -1: nothing is fetched beside
		    // one
	bool again; // something has come during the round, or the pause
	bool paused;
	uint64_t begun_ms; // of the last round
	bool waits;        // that round waits at the relay
	bool connected;    // the relay has answered the registration's packets
	unsigned lost_ms;  // no relay was reached, and the next try is after so long; 0: one was
	enum mail_trouble told;
	void (*shown)(void *context, bool kept); // a round has brought something; kept: all of it
	void *context;
};

// listens: this is `listen`. False: said why; nothing to end.
bool mail_watch_begin(struct mail_watch *watch, struct operation *op,
	const struct identity *identity, bool listens, void (*shown)(void *context, bool kept),
	void *context);
// Makes a child pass its notices on.
void mail_watch_join(struct mail_watch *watch, struct mail_watch *leader);
// Runs the loop of br_receive as a stage. A further call drops its round, and begins one that does
// not wait.
void mail_watch_poll(struct mail_watch *watch, struct operation *op);
// A letter has come.
void mail_watch_notice(struct mail_watch *watch);
// ENDPOINT_CONNECTED. After a silence, nobody knows what the relay has told meanwhile.
void mail_watch_connected(struct mail_watch *watch);
// Fetches every few seconds while it is called, because the relay cannot announce letters.
void mail_watch_unregistered(struct mail_watch *watch);
// While there is something else to look at, nothing more is fetched.
void mail_watch_pause(struct mail_watch *watch, bool paused);
void mail_watch_end(struct mail_watch *watch);
