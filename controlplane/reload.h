// SPDX-License-Identifier: BSD-3-Clause
// Taking over a changed configuration file while everything runs (relayctl reload, SIGHUP), and
// keeping the dataplane's part of it the same as ours.
//
// The file is read by its path, so that one that was replaced by rename is found; the sandbox lets
// the process read files and write none. It is checked whole. What differs is compared key by key:
// with what we run with, and for keys that relay-dataplane takes from the file at its start with
// what it says it runs with (keyed hashes). Keys that need a restart keep their old value here
// until then, so that what is served and told stays what is true.
//
// The order makes it all or nothing: memory first, then the dataplane's consent, then the switch,
// which cannot fail. One change at a time. The loop's thread.
#pragma once

#include "controlplane/admin/warnings.h"
#include "dataplane/api/messages.h"
#include "lib/config/difference.h"
#include "lib/config/last_good.h"

#include <stdint.h>

struct node;

struct reload_change {
	unsigned key;     // lib/config/keys.h
	unsigned restart; // set of enum config_restart; 0: it counts now
};

struct reload_report {
	bool checked_only;              // nothing was to be changed
	char error[CONFIG_ERROR_SIZE];  // one line; empty: none. With an error nothing has changed.
	bool dataplane_down;            // it learns what concerns it when it is back
	const struct warnings *remarks; // without an error: what needs attention; NULL: none
	unsigned count;
	struct reload_change changes[CONFIG_KEYS_MAX];
};

typedef void (*reload_done)(void *context, const struct reload_report *report);

// In struct node.
struct reload {
	const char *file; // borrowed
	struct last_good last_good;
	char refusal[CONFIG_ERROR_SIZE]; // why the last reload failed; empty: it did not
	// What the dataplane that is, or was last, connected was started with.
	struct {
		bool known;
		uint8_t digest[CONFIG_DIGEST_SIZE];
	} dataplane[CONFIG_KEYS_MAX];
	uint8_t dataplane_secret[16]; // under which the digests are made
	bool settings_refused;        // by the dataplane that is connected
	struct warnings remarks;      // of the last one
	// The one under way.
	struct config *next; // NULL: none
	struct reload_report report;
	reload_done done;
	void *context;
};

// Reads the file and takes it over (check: only tells what would change). done is called once,
// perhaps before this returns.
void reload_start(struct node *node, bool check, reload_done done, void *context);
// Reads the file, and reports which keys differ from those in force. Asks no service.
void reload_compare(const struct node *node, struct reload_report *report);
// Remembers whether the file was refused, for status and metrics. It is a reload_done whose context
// is the node.
void reload_note(void *context, const struct reload_report *report);
// Changes one external address here and in the dataplane, without reading the file. Returns false
// and changes nothing while a reload is under way or the link is full.
bool reload_set_external(struct node *node, unsigned index, const struct net_address *address);
// Drops what is under way, and tells those that wait for it.
void reload_stop(struct node *node);

// A dataplane is connected: tells it our settings, and asks what it was started with. False: the
// link takes no more.
bool reload_connected(struct node *node);
// Whether the dataplane was started with our values of all keys of a section.
bool reload_started_alike(const struct node *node, const char *section);
// Warns after a failed reload, and while the two programs go by different values.
void reload_warn(const struct node *node, struct warnings *warnings);
// A reload_done whose context is a struct admin_reply, of ADMIN_RELOAD or ADMIN_RELOAD_CHECK.
void reload_answer(void *context, const struct reload_report *report);
