// SPDX-License-Identifier: BSD-3-Clause
// What relayctl's verbs share: options of the command line and exit codes. One thread.
#pragma once

#include "lib/log/advice.h"

#define RELAYCTL_CONFIG_FILE "/etc/blindrelay/blindrelay.conf"

// Behind a message that there is no dataplane. The unit's name is that of scripts/install.d.
#define RELAYCTL_START_DATAPLANE                                                                   \
	ADVICE_OR_LOG(                                                                             \
		"if relay-dataplane has ended, run \"systemctl start relay-dataplane\", and see "  \
		"\"journalctl -u relay-dataplane\" for why it ended")

// Format for the mistake in the installed file.
#define RELAYCTL_MISTAKE "the daemons cannot start until the configuration is corrected: %s"

struct admin_words;
struct relayctl_client;

enum {
	RELAYCTL_OK = 0,
	RELAYCTL_FAILED = 1,
	RELAYCTL_USAGE = 2,
	RELAYCTL_UNREACHABLE = 3, // no control plane to talk to
};

struct relayctl_options {
	const char *socket; // never NULL
	bool json;          // -j
	bool all;           // -a: zero counters too
	bool wait;          // --wait
	bool check;         // --check
	bool has_deadline;  // --deadline
	unsigned deadline_s;
	bool has_count;      // -n
	unsigned count;      // 0: without end
	double delay_s;      // -d
	const char *operand; // FILE, PREFIX of guard, FOLDER of store, N of site
	const char *action;  // the verb's second word, or NULL
	const char *retire;  // --retire: 8 hexadecimal digits; NULL: none
	const char *file;    // --file of setup, credential and report; NULL: RELAYCTL_CONFIG_FILE
	// setup
	bool write, replace, cards, native;
	const char *external[2]; // --external
	unsigned external_count;
	const char *const *words; // interfaces; the words behind "service" and "probe"
	unsigned word_count;
	// credential
	const char *tenant; // --tenant, or the operand TENANT; NULL: none
	bool has_lifetime;  // --lifetime
	unsigned lifetime_s;
	bool no_restart;             // --no-restart
	const char *user, *password; // of probe; NULL: none
	// The mistake in RELAYCTL_CONFIG_FILE. NULL if there is none, or if -s has named the
	// socket.
	const char *mistake;
};

// Tells people that a verb has failed: "relayctl: ", the text and a line end, to stderr. The text
// says what happened, then what to do. Returns RELAYCTL_FAILED.
int relayctl_complain(const char *format, ...) __attribute__((format(printf, 1, 2)));
// Does the same for a wrong command line. detail may be NULL. Returns RELAYCTL_USAGE.
int relayctl_wrong_usage(const char *what, const char *detail);

// Each runs one verb, prints to stdout (errors to stderr) and returns the exit code.
int relayctl_status(const struct relayctl_options *options);
int relayctl_version(const struct relayctl_options *options);
int relayctl_ports(const struct relayctl_options *options);
int relayctl_store_check(const struct relayctl_options *options);
int relayctl_store_move(const struct relayctl_options *options);
int relayctl_store_join(const struct relayctl_options *options);
int relayctl_store_backup(const struct relayctl_options *options);
int relayctl_store_restore(const struct relayctl_options *options);
int relayctl_workers(const struct relayctl_options *options);
int relayctl_stats(const struct relayctl_options *options);
int relayctl_top(const struct relayctl_options *options);
int relayctl_watch(const struct relayctl_options *options);
int relayctl_drain(const struct relayctl_options *options);
int relayctl_undrain(const struct relayctl_options *options);
int relayctl_site(const struct relayctl_options *options);
int relayctl_site_withdraw(const struct relayctl_options *options);
int relayctl_reload(const struct relayctl_options *options);
int relayctl_guard(const struct relayctl_options *options);
int relayctl_guard_prefix(const struct relayctl_options *options);
int relayctl_guard_user(const struct relayctl_options *options);
int relayctl_token_keys(const struct relayctl_options *options);
int relayctl_token_public(const struct relayctl_options *options);
int relayctl_token_issue(const struct relayctl_options *options);
int relayctl_token_rotate(const struct relayctl_options *options);
int relayctl_token_retire(const struct relayctl_options *options);
int relayctl_service(const struct relayctl_options *options);
// Asks for lines, and prints them. words NULL: the list of verbs. Returns an exit code, or a
// negative errno that is still to be explained.
int relayctl_service_lines(const struct relayctl_options *options, struct relayctl_client *client,
	const struct admin_words *words);
int relayctl_setup(const struct relayctl_options *options);
int relayctl_credential(const struct relayctl_options *options);
int relayctl_certificate_renew(const struct relayctl_options *options);
int relayctl_probe(const struct relayctl_options *options);
int relayctl_image(const struct relayctl_options *options);
int relayctl_image_change(const struct relayctl_options *options);
int relayctl_image_encrypt(const struct relayctl_options *options);
int relayctl_image_keep(const struct relayctl_options *options);
int relayctl_report(const struct relayctl_options *options);
int relayctl_config_check(const struct relayctl_options *options);
int relayctl_config_show(const struct relayctl_options *options);
int relayctl_config_import(const struct relayctl_options *options);
int relayctl_config_reserve(const struct relayctl_options *options);
// Moves the reservation of `config reserve`, if there is one, to the running relay's ports.
void relayctl_reserve_again(const struct relayctl_options *options);
int relayctl_config_release(const struct relayctl_options *options);

// Prints the table that a service has under `verb`. Messages call it `name`. Returns the exit code.
int relayctl_service_table(const struct relayctl_options *options, const char *name,
	const char *service, const char *verb);

struct config;
struct machine;
struct warnings;

// Warns of settings that do not fit the machine. What a running relay holds is no conflict.
void relayctl_check_machine(
	struct machine *machine, const struct config *config, struct warnings *warnings);
// Warns of the certificates as `config check` does. Returns false if the relay cannot use one.
bool relayctl_check_certificates(const struct config *config, struct warnings *warnings);
