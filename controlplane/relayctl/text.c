// SPDX-License-Identifier: BSD-3-Clause
// Numbers, durations and sets as people read them, and cleaning of text that came over the socket.

#include "controlplane/relayctl/print.h"

#include "lib/config/config.h"

#include <inttypes.h>
#include <sodium.h>
#include <string.h>

const char *relayctl_text_count(uint64_t number, char text[static RELAYCTL_TEXT_SIZE])
{
	char digits[24];
	int length = snprintf(digits, sizeof(digits), "%" PRIu64, number);
	char *out = text;

	for (int i = 0; i < length; i++) {
		if (i > 0 && (length - i) % 3 == 0)
			*out++ = ',';
		*out++ = digits[i];
	}
	*out = 0;
	return text;
}

const char *relayctl_text_bytes(uint64_t bytes, char text[static RELAYCTL_TEXT_SIZE])
{
	static const char *const units[] = {"B", "kB", "MB", "GB", "TB", "PB", "EB"};
	double amount = (double)bytes;
	unsigned unit = 0;

	// 999.95 would be printed as 1000.0
	while (amount >= 999.95 && unit < 6) {
		amount /= 1000;
		unit++;
	}
	snprintf(text, RELAYCTL_TEXT_SIZE, unit == 0 ? "%.0f %s" : "%.1f %s", amount, units[unit]);
	return text;
}

const char *relayctl_text_duration(uint64_t milliseconds, char text[static RELAYCTL_TEXT_SIZE])
{
	static const struct {
		uint64_t seconds;
		const char *name;
	} units[] = {{86400, "d"}, {3600, "h"}, {60, "min"}, {1, "s"}};
	uint64_t left = milliseconds / 1000;

	for (unsigned u = 0; u < 4; u++) {
		uint64_t amount = left / units[u].seconds;
		if (amount == 0 && u < 3)
			continue;
		uint64_t rest = left % units[u].seconds;
		uint64_t lower = u < 3 ? rest / units[u + 1].seconds : 0;
		if (lower > 0)
			snprintf(text, RELAYCTL_TEXT_SIZE, "%" PRIu64 " %s %" PRIu64 " %s", amount,
				units[u].name, lower, units[u + 1].name);
		else
			snprintf(text, RELAYCTL_TEXT_SIZE, "%" PRIu64 " %s", amount, units[u].name);
		break;
	}
	return text;
}

const char *relayctl_text_auth(unsigned auth, char text[static RELAYCTL_TEXT_SIZE])
{
	static const struct {
		unsigned bit;
		const char *name;
	} names[] = {{CONFIG_AUTH_OPEN, "open"}, {CONFIG_AUTH_STATIC, "static"},
		{CONFIG_AUTH_REST, "rest"}, {CONFIG_AUTH_TOKEN, "token"}};
	size_t length = 0;

	text[0] = 0;
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (auth & names[i].bit)
			length += (size_t)snprintf(text + length, RELAYCTL_TEXT_SIZE - length,
				"%s%s", length > 0 ? ", " : "", names[i].name);
	return text;
}

const char *relayctl_text_admission(uint32_t admission)
{
	switch (admission) {
	case CONFIG_ADMISSION_OPEN:
		return "open";
	case CONFIG_ADMISSION_POW:
		return "pow";
	case CONFIG_ADMISSION_TOKEN:
		return "token";
	}
	return "unknown";
}

const char *relayctl_text_key(
	const uint8_t key[static 32], char text[static RELAYCTL_KEY_TEXT_SIZE])
{
	return sodium_bin2base64(
		text, RELAYCTL_KEY_TEXT_SIZE, key, 32, sodium_base64_VARIANT_ORIGINAL);
}

const char *relayctl_text_state(uint32_t state)
{
	switch (state) {
	case ADMIN_STATE_SERVING:
		return "serving";
	case ADMIN_STATE_DRAINING:
		return "draining";
	case ADMIN_STATE_UNREACHABLE:
		return "dataplane unreachable";
	}
	return "unknown";
}

const char *relayctl_text_outcome(uint32_t outcome)
{
	switch (outcome) {
	case ADMIN_APPLIED:
		return "applied";
	case ADMIN_NEEDS_DATAPLANE:
		return "needs restart of relay-dataplane";
	case ADMIN_NEEDS_CONTROLPLANE:
		return "needs restart of relay-controlplane";
	case ADMIN_NEEDS_BOTH:
		return "needs restart of relay-dataplane and relay-controlplane";
	case ADMIN_NEEDS_FRONT:
		return "needs restart of relay-front";
	}
	return "unknown";
}

const char *relayctl_text_worker(uint16_t worker, char text[static RELAYCTL_TEXT_SIZE])
{
	if (worker == API_NO_PORT)
		snprintf(text, RELAYCTL_TEXT_SIZE, "-");
	else
		snprintf(text, RELAYCTL_TEXT_SIZE, "%u", worker);
	return text;
}

void relayctl_clean_text(char *text, size_t size)
{
	text[size - 1] = 0;
	for (char *c = text; *c != 0; c++)
		if ((unsigned char)*c < 0x20 || *c == 0x7f)
			*c = '?';
}

// Returns the bytes of the first character, or 0 if it is a control character or breaks RFC 3629.
static size_t harmless_length(const uint8_t *text)
{
	static const uint32_t lowest[] = {[2] = 0xa0, [3] = 0x800, [4] = 0x10000};

	if (text[0] < 0x80)
		return text[0] >= 0x20 && text[0] != 0x7f;
	if (text[0] < 0xc0 || text[0] >= 0xf8)
		return 0;
	const size_t length = text[0] < 0xe0 ? 2 : text[0] < 0xf0 ? 3 : 4;
	uint32_t code = text[0] & (0x7fu >> length);
	for (size_t i = 1; i < length; i++) {
		if ((text[i] & 0xc0) != 0x80)
			return 0;
		code = code << 6 | (text[i] & 0x3fu);
	}
	const bool is_surrogate = code >= 0xd800 && code <= 0xdfff;
	return code < lowest[length] || code > 0x10ffff || is_surrogate ? 0 : length;
}

void relayctl_clean_utf8(char *text)
{
	while (*text != 0) {
		const size_t length = harmless_length((const uint8_t *)text);
		if (length == 0)
			*text++ = '?';
		text += length;
	}
}

void relayctl_clean_status(struct admin_status *status)
{
	relayctl_clean_text(status->name, sizeof(status->name));
	relayctl_clean_text(status->realm, sizeof(status->realm));
	relayctl_clean_text(status->controlplane_version, sizeof(status->controlplane_version));
	relayctl_clean_text(status->dataplane_version, sizeof(status->dataplane_version));
	if (status->listen_count > ADMIN_LISTEN_MAX)
		status->listen_count = ADMIN_LISTEN_MAX;
}

void relayctl_clean_warnings(struct admin_warning *warnings, size_t count)
{
	for (size_t i = 0; i < count; i++)
		relayctl_clean_text(warnings[i].text, sizeof(warnings[i].text));
}

void relayctl_clean_ports(struct api_port *ports, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		relayctl_clean_text(ports[i].name, sizeof(ports[i].name));
		relayctl_clean_text(ports[i].driver, sizeof(ports[i].driver));
		relayctl_clean_text(ports[i].kernel_interface, sizeof(ports[i].kernel_interface));
	}
}

void relayctl_clean_counters(struct api_counter *counters, size_t count)
{
	for (size_t i = 0; i < count; i++)
		relayctl_clean_text(counters[i].name, sizeof(counters[i].name));
}

void relayctl_clean_lines(struct admin_line *lines, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		relayctl_clean_text(lines[i].service, sizeof(lines[i].service));
		relayctl_clean_text(lines[i].name, sizeof(lines[i].name));
		relayctl_clean_text(lines[i].text, sizeof(lines[i].text));
	}
}

void relayctl_clean_changes(struct admin_change *changes, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		relayctl_clean_text(changes[i].section, sizeof(changes[i].section));
		relayctl_clean_text(changes[i].key, sizeof(changes[i].key));
		relayctl_clean_text(changes[i].text, sizeof(changes[i].text));
	}
}
