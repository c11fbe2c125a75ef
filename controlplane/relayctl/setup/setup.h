// SPDX-License-Identifier: BSD-3-Clause
// What `setup` and `config import` share: a proposal for the machine, and lines that are laid over
// it. These come from the file that is replaced, and from coturn's.
#pragma once

#include "controlplane/machine/proposal.h"
#include "controlplane/relayctl/coturn/coturn_import.h"
#include "controlplane/relayctl/relayctl.h"

#include <jansson.h>

// Stands above [registration] enabled.
#define SETUP_NATIVE_COMMENT                                                                       \
	"If set to yes, anybody can make calls with relaycall, without credentials."

struct setup {
	const struct relayctl_options *options;
	const char *file; // that is written
	struct machine machine;
	struct proposal_wish wish;
	bool declined[2]; // of each family: there are no clients on the Internet
	struct coturn_addresses named;
	bool by_users;       // coturn has no secret, so there is no application server
	bool replaces;       // a file is there
	bool served;         // it was complete: it has an address
	bool personal;       // an ordinary user writes a file for a relay without systemd
	struct draft before; // the valid lines of that file
	struct config *old;  // what they say; NULL without a file
	const char *interfaces[CONFIG_PORTS_MAX]; // of its ports
	struct draft kept;
	struct draft refused; // lines of the old file with a mistake, as comments
	struct draft record;  // of this import: import_record.h
	bool same_addresses;  // coturn's file names the addresses that the last import has seen
	struct warnings warnings;
	json_t *left_out; // of coturn's file; NULL without one
	char *text;
	size_t length;
};

// Each returns an exit code, and has complained unless that is RELAYCTL_OK.

// Keeps the lines of the file that is replaced.
int relayctl_setup_keep(struct setup *setup);
// Keeps the lines that serve clients as coturn's file does.
int relayctl_setup_import(struct setup *setup, const char *file);
// Makes setup->text.
int relayctl_setup_compose(struct setup *setup);

// Moves the lines that were made of coturn's file to the kept ones, and makes setup->record.
void relayctl_setup_merge(struct setup *setup, const struct coturn_file *file, struct draft *lines);
// Removes the kept lines about the machine that the proposal is to replace.
void relayctl_setup_fit(struct setup *setup);
// Returns a new array with a text for each removed or added line. It holds no secret.
json_t *relayctl_setup_changes(const struct setup *setup);
// Names the clients of coturn that the finished configuration does not serve.
void relayctl_setup_compare(struct setup *setup, const struct config *config);
// Tells of `config import` if this machine has a file of coturn that lets somebody in.
void relayctl_setup_offer_import(struct setup *setup);

// Reads a file's text. NULL: it has complained, unless `quiet`.
char *relayctl_setup_read(const char *file, bool quiet);
void relayctl_setup_wipe(char *text);
