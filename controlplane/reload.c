// SPDX-License-Identifier: BSD-3-Clause
// Reading, comparing, asking the dataplane, switching; see reload.h.
#include "controlplane/reload.h"

#include "controlplane/dataplane_settings.h"
#include "controlplane/node.h"
#include "lib/wire/stun_ports.h"

#include <errno.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

__attribute__((format(printf, 2, 3))) static void fail(
	struct reload_report *report, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(report->error, sizeof(report->error), format, arguments);
	va_end(arguments);
	report->count = 0;
}

// ---- the file ----

static int read_file(
	struct last_good *copy, const char *file, struct config **out, struct reload_report *report)
{
	struct stat st;
	// A pipe would hold up the loop until somebody writes to it.
	if (stat(file, &st) == 0 && !S_ISREG(st.st_mode)) {
		fail(report, "%s: is no regular file; expected the configuration", file);
		return -EINVAL;
	}
	int result = last_good_load(copy, file, out, report->error);
	if (result == 0 && !config_read_secrets(*out)) {
		fail(report, "%s", (*out)->notes.unread_secret);
		return -EINVAL;
	}
	size_t length = strlen(report->error);
	if (result == -EACCES && access(file, R_OK) != 0)
		snprintf(report->error + length, sizeof(report->error) - length,
			" (relay-controlplane has only the file permissions of its user: the file "
			"and its folder must be readable by that user)");
	return result;
}

// ---- the differences ----

static bool dataplane_differs(const struct node *node, const struct config *next, unsigned key)
{
	const struct reload *reload = &node->reload;
	uint8_t digest[CONFIG_DIGEST_SIZE];
	if (!reload->dataplane[key].known)
		return config_key_differs(key, node->config, next);
	config_key_digest(key, next, reload->dataplane_secret, digest);
	return memcmp(digest, reload->dataplane[key].digest, sizeof(digest)) != 0;
}

// The daemons that must restart before the key's value in `next` counts; *differs: it has another
// one.
static unsigned judge(
	const struct node *node, const struct config *next, unsigned key, bool *differs)
{
	unsigned restart = config_key_restart(key), needed = 0;
	if ((restart & CONFIG_RESTART_DATAPLANE) && dataplane_differs(node, next, key))
		needed |= CONFIG_RESTART_DATAPLANE;
	if ((restart & CONFIG_RESTART_CONTROLPLANE) && config_key_differs(key, node->config, next))
		needed |= CONFIG_RESTART_CONTROLPLANE;
	if ((restart & CONFIG_RESTART_FRONT) && config_key_differs(key, node->config, next))
		needed |= CONFIG_RESTART_FRONT;
	*differs = restart ? needed != 0 : config_key_differs(key, node->config, next);
	return needed;
}

static bool holds(const struct config *config, uint16_t port)
{
	return port >= config->address.relay_first && port <= config->address.relay_last;
}

// Fills the report, and puts back into `next` what cannot change now.
static void compare(const struct node *node, struct config *next, struct reload_report *report)
{
	for (unsigned key = 0; key < config_keys(); key++) {
		bool differs;
		unsigned needed = judge(node, next, key, &differs);
		// The next relay-front is told the new value.
		if (config_key_restart(key) & ~(unsigned)CONFIG_RESTART_FRONT)
			config_key_copy(key, next, node->config);
		if (differs)
			report->changes[report->count++] = (struct reload_change){key, needed};
	}
	// A name keeps the address in use until its next look-up.
	for (unsigned i = 0; i < next->address.listen_count; i++)
		if (next->address.external_name[i][0] != 0)
			next->address.external[i] = node->config->address.external[i];
	// A range that is right beside a new port may hold the old one, which stays for now.
	if (!holds(next, next->address.port) && !holds(next, next->address.alternate_port) &&
		!stun_ports_meet(next->address.port, next->address.stun_ports,
			next->address.relay_first, next->address.relay_last))
		return;
	unsigned range = (unsigned)config_key_find("address", "relay-ports");
	config_key_copy(range, next, node->config);
	for (unsigned i = 0; i < report->count; i++)
		if (report->changes[i].key == range)
			report->changes[i].restart = CONFIG_RESTART_BOTH;
}

void reload_compare(const struct node *node, struct reload_report *report)
{
	struct last_good no_copy = {0};
	struct config *file = NULL;
	*report = (struct reload_report){.checked_only = true};
	if (read_file(&no_copy, node->reload.file, &file, report) == 0)
		compare(node, file, report);
	config_free(file);
}

static void add_renewed(struct reload_report *report, unsigned key)
{
	for (unsigned i = 0; i < report->count; i++)
		if (report->changes[i].key == key)
			return;
	report->changes[report->count++] = (struct reload_change){key, 0};
}

// ---- the dataplane ----

bool reload_set_external(struct node *node, unsigned index, const struct net_address *address)
{
	struct net_address *external = &node->config->address.external[index];
	const struct net_address before = *external;
	if (node->reload.next)
		return false;
	*external = *address;
	if (node->context.link && dataplane_link_up(node->context.link) &&
		!dataplane_settings_send_external(node->context.link, node->config)) {
		*external = before;
		return false;
	}
	node->view.config.address.external[index] = *address;
	return true;
}

static void end(struct node *node)
{
	struct reload *reload = &node->reload;
	reload_done done = reload->done;
	last_good_discard(&reload->last_good);
	config_free(reload->next);
	reload->next = NULL;
	reload->done = NULL;
	done(reload->context, &reload->report);
}

static void give_up(struct node *node)
{
	node_abandon(node);
	end(node);
}

static void commit(struct node *node)
{
	struct reload *reload = &node->reload;
	node_commit(node, reload->next);
	last_good_commit(&reload->last_good);
	reload->next = NULL;
	end(node);
}

static void settings_answered(void *context, const struct dataplane_answer *answer)
{
	struct node *node = context;
	struct reload *reload = &node->reload;
	node->reload.settings_refused = answer->result < 0 && answer->result != -ENOTCONN;
	if (!reload->next)
		return; // stopped meanwhile
	switch (-answer->result) {
	case ENOTCONN:
		// The next one is told when it connects.
		reload->report.dataplane_down = true;
		commit(node);
		return;
	case 0:
		commit(node);
		return;
	case EADDRINUSE:
		fail(&reload->report,
			"[address] relay-ports: allocations still use two earlier ranges, and a "
			"range that covers both would include a listening port; try again when "
			"those allocations have ended");
		break;
	case ERANGE:
		fail(&reload->report, "[address] relay-ports: relay-dataplane lacks the "
				      "capabilities to add ports while it runs: restart the relay");
		break;
	case EINVAL:
		fail(&reload->report,
			"[address] relay-ports: relay-dataplane listens on a port inside this "
			"range, because it was started with another [address] section: restart it");
		break;
	default:
		fail(&reload->report, "relay-dataplane refused the new settings: %s",
			strerror(-answer->result));
	}
	// What it went by before counts still.
	reload->settings_refused = false;
	dataplane_settings_send_others(node->context.link, node->config);
	give_up(node);
}

static void ask_dataplane(struct node *node)
{
	struct reload *reload = &node->reload;
	reload->report.dataplane_down = !dataplane_link_up(node->context.link);
	if (dataplane_settings_equal(node->config, reload->next) || reload->report.dataplane_down) {
		commit(node);
		return;
	}
	if (dataplane_settings_send(node->context.link, reload->next, settings_answered, node))
		return;
	dataplane_settings_send_others(node->context.link, node->config);
	fail(&reload->report, "relay-dataplane is too busy; try again");
	give_up(node);
}

void reload_start(struct node *node, bool check, reload_done done, void *context)
{
	struct reload *reload = &node->reload;
	struct reload_report report = {.checked_only = check};
	struct config *next = NULL;
	bool applies = false, prepared = false;
	if (reload->next) {
		fail(&report, "another reload is under way; try again");
		done(context, &report);
		return;
	}
	if (read_file(&reload->last_good, reload->file, &next, &report) == 0) {
		char error[SERVICE_ERROR_SIZE];
		compare(node, next, &report);
		node->context.renewed_key = -1;
		warnings_clear(&reload->remarks);
		node->context.remarks = &reload->remarks;
		report.remarks = &reload->remarks;
		prepared = node_prepare(node, next, error) == 0;
		if (!prepared)
			fail(&report, "%s", error);
		else if (node->context.renewed_key >= 0)
			add_renewed(&report, (unsigned)node->context.renewed_key);
	}
	for (unsigned i = 0; i < report.count; i++)
		applies = applies || report.changes[i].restart == 0;
	if (check || !prepared) {
		if (prepared)
			node_abandon(node);
		last_good_discard(&reload->last_good);
		config_free(next);
		done(context, &report);
		return;
	}
	if (!applies) {
		node_commit(node, next);
		last_good_commit(&reload->last_good);
		done(context, &report);
		return;
	}
	reload->next = next;
	reload->report = report;
	reload->done = done;
	reload->context = context;
	ask_dataplane(node);
}

void reload_note(void *context, const struct reload_report *report)
{
	struct node *node = context;
	memcpy(node->reload.refusal, report->error, sizeof(report->error));
	node->context.reload_failed = report->error[0] != '\0';
}

void reload_stop(struct node *node)
{
	struct reload *reload = &node->reload;
	if (!reload->next)
		return;
	fail(&reload->report, "relay-controlplane is stopping");
	give_up(node);
}

// ---- a new connection ----

static void initial_settings_answered(void *context, const struct dataplane_answer *answer)
{
	struct node *node = context;
	node->reload.settings_refused = answer->result < 0 && answer->result != -ENOTCONN;
}

// Returns the first key from `from` on that needs exactly the restarts in `restart`, and with
// whose value the dataplane disagrees. Returns -1 if there is none.
static int disagreement(const struct node *node, unsigned from, unsigned restart)
{
	for (unsigned key = from; key < config_keys(); key++)
		if (config_key_restart(key) == restart && node->reload.dataplane[key].known &&
			dataplane_differs(node, node->config, key))
			return (int)key;
	return -1;
}

// Takes over the values that need only a restart of the dataplane, once a new one has started with
// them. The dataplane tells only their digests, so the values come from the file.
static void follow_dataplane(struct node *node)
{
	struct reload_report report = {0};
	struct last_good no_copy = {0};
	struct config *file = NULL;
	if (disagreement(node, 0, CONFIG_RESTART_DATAPLANE) < 0)
		return;
	const bool is_read = read_file(&no_copy, node->reload.file, &file, &report) == 0;
	for (unsigned key = 0; is_read && key < config_keys(); key++) {
		if (config_key_restart(key) != CONFIG_RESTART_DATAPLANE ||
			!node->reload.dataplane[key].known || dataplane_differs(node, file, key))
			continue;
		config_key_copy(key, node->config, file);
		config_key_copy(key, &node->view.config, file);
		if (node->reload.next)
			config_key_copy(key, node->reload.next, file);
	}
	config_free(file);
}

static void keys_answered(void *context, const struct dataplane_answer *answer)
{
	struct node *node = context;
	if (answer->last) {
		follow_dataplane(node);
		node->drift.is_current = false;
		return;
	}
	struct api_config_key item;
	memcpy(&item, answer->payload, sizeof(item));
	item.section[sizeof(item.section) - 1] = item.name[sizeof(item.name) - 1] = '\0';
	int key = config_key_find(item.section, item.name);
	if (key < 0)
		return; // of another version
	node->reload.dataplane[key].known = true;
	memcpy(node->reload.dataplane[key].digest, item.digest, sizeof(item.digest));
}

bool reload_connected(struct node *node)
{
	struct reload *reload = &node->reload;
	memset(reload->dataplane, 0, sizeof(reload->dataplane));
	memcpy(reload->dataplane_secret, node->context.hello.tag_key,
		sizeof(reload->dataplane_secret));
	reload->settings_refused = false;
	return dataplane_settings_send(
		       node->context.link, node->config, initial_settings_answered, node) &&
	       dataplane_link_request(
		       node->context.link, API_CONFIG_KEYS, NULL, 0, keys_answered, node);
}

bool reload_started_alike(const struct node *node, const char *section)
{
	for (unsigned key = 0; key < config_keys(); key++)
		if (strcmp(config_key_section(key), section) == 0 &&
			node->reload.dataplane[key].known &&
			dataplane_differs(node, node->config, key))
			return false;
	return true;
}

void reload_warn(const struct node *node, struct warnings *warnings)
{
	const struct last_good *copy = &node->reload.last_good;
	if (node->context.reload_failed)
		status_warn(warnings,
			"the configuration was refused, so the relay runs with its last good "
			"settings: correct the mistake and run \"relayctl reload\": %s",
			node->reload.refusal);
	if (copy->error)
		status_warn(warnings, LAST_GOOD_UNWRITTEN, copy->path, strerror(-copy->error));
	if (!dataplane_link_up(node->context.link))
		return;
	for (int key = -1;
		(key = disagreement(node, (unsigned)(key + 1), CONFIG_RESTART_BOTH)) >= 0;)
		status_warn(warnings,
			"relay-dataplane and relay-controlplane were started with different values "
			"of [%s] %s: restart the one that was started first",
			config_key_section((unsigned)key), config_key_name((unsigned)key));
	if (node->reload.settings_refused)
		status_warn(warnings,
			"relay-dataplane refuses relay-ports %u-%u: it listens on a port inside "
			"this range, or still serves allocations on two earlier ranges; choose "
			"another range and run \"relayctl reload\", or restart relay-dataplane",
			node->config->address.relay_first, node->config->address.relay_last);
}
