// SPDX-License-Identifier: BSD-3-Clause
// See driver_log.h.

#include "lib/log/driver_log.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <syslog.h>

#define HEX "0123456789abcdefABCDEF"

// ---- what a line may not show: each returns its length at `text`, or 0 ----

// A PCI address has two colons and a dot, and stays.
static size_t find_address(const char *text)
{
	const size_t length = strspn(text, HEX ":.");
	unsigned dots = 0, colons = 0;
	for (size_t i = 0; i < length; i++) {
		dots += text[i] == '.' && isdigit((unsigned char)text[i + 1]);
		colons += text[i] == ':';
	}
	return dots >= 3 || colons >= 5 || memmem(text, length, "::", 2) ? length : 0;
}

static bool is_in_word(char c)
{
	return isalnum((unsigned char)c) || c == '_';
}

// Names such as "i40e" stay, and so do the words "a", "add" and "bad".
static size_t find_number(const char *word)
{
	size_t length = 0;
	while (is_in_word(word[length]))
		length++;
	const bool has_digit = strcspn(word, "0123456789") < length;
	const bool is_hex = strspn(word, HEX) == length && (has_digit || length % 2 == 0);
	return is_hex || isdigit((unsigned char)word[0]) ? length : 0;
}

// ---- adding ----

static void clean(const char *line, size_t length, bool handles_packets,
	char out[static DRIVER_LOG_TEXT_SIZE])
{
	char text[DRIVER_LOG_TEXT_SIZE] = "";
	size_t end = 0, written = 0;

	for (; end < length && end < sizeof(text) - 1; end++)
		text[end] = line[end] >= ' ' && line[end] <= '~' ? line[end] : ' ';
	// The cut may leave the first half of an address.
	while (length >= sizeof(text) && end > 0 && strchr(HEX ":.", text[end - 1]))
		text[--end] = '\0';
	while (end > 0 && text[end - 1] == ' ')
		text[--end] = '\0';
	for (size_t at = 0; at < end; written++) {
		size_t hidden = find_address(text + at);
		if (hidden == 0 && handles_packets && (at == 0 || !is_in_word(text[at - 1])))
			hidden = find_number(text + at);
		out[written] = hidden ? '#' : text[at];
		at += hidden ? hidden : 1;
	}
	out[written] = '\0';
}

// DPDK's TAP and memif drivers report these errors at a normal start. They concern a TAP's flow
// rules and secondary processes, and the relay uses neither.
static bool is_harmless(const char *text)
{
	return strstr(text, "qdisc") || strstr(text, "Disabling rte flow support") ||
	       strstr(text, "req to secondary") || strstr(text, "register mp action callback");
}

static void add_line(struct driver_log *log, const struct driver_log_slot *line)
{
	struct driver_log_slot *unused = nullptr;
	for (unsigned i = 0; i < DRIVER_LOG_SLOTS; i++) {
		struct driver_log_slot *slot = &log->slots[i];
		if (strcmp(slot->text, line->text) == 0) {
			slot->repeats++;
			return;
		}
		if (!slot->text[0])
			unused = slot;
	}
	if (unused)
		*unused = *line;
	else if (log->skipped++ == 0)
		log->skipped_since_ms = line->since_ms;
}

void driver_log_add(struct driver_log *log, const char *text, size_t length, int priority,
	bool handles_packets, uint64_t now_ms)
{
	for (size_t at = 0; at < length;) {
		const char *end = memchr(text + at, '\n', length - at);
		const size_t size = end ? (size_t)(end - text) - at : length - at;
		struct driver_log_slot line = {
			.priority = priority, .since_ms = now_ms, .serial = log->serial++};
		clean(text + at, size, handles_packets, line.text);
		if (line.text[0] && !is_harmless(line.text))
			add_line(log, &line);
		at += size + 1;
	}
}

void driver_log_withdraw(struct driver_log *log, const char *quote)
{
	for (unsigned i = 0; i < DRIVER_LOG_SLOTS; i++)
		if (!log->slots[i].written && strstr(quote, log->slots[i].text))
			log->slots[i].text[0] = '\0';
}

// ---- taking ----

static struct driver_log_slot *oldest_due(struct driver_log *log, uint64_t now_ms)
{
	struct driver_log_slot *oldest = nullptr;
	for (unsigned i = 0; i < DRIVER_LOG_SLOTS; i++) {
		struct driver_log_slot *slot = &log->slots[i];
		const unsigned wait_ms = slot->written ? DRIVER_LOG_PERIOD_MS : DRIVER_LOG_DELAY_MS;
		if (slot->text[0] && now_ms >= slot->since_ms + wait_ms &&
			(!oldest || slot->serial < oldest->serial))
			oldest = slot;
	}
	return oldest;
}

bool driver_log_next(struct driver_log *log, uint64_t now_ms, struct driver_log_line *out)
{
	for (struct driver_log_slot *slot; (slot = oldest_due(log, now_ms));) {
		out->priority = slot->priority;
		if (!slot->written) {
			slot->written = true;
			snprintf(out->text, sizeof(out->text), "%s", slot->text);
			return true;
		}
		snprintf(out->text, sizeof(out->text), "%s (%" PRIu64 " more time%s)", slot->text,
			slot->repeats, slot->repeats == 1 ? "" : "s");
		slot->text[0] = '\0';
		if (slot->repeats > 0)
			return true;
	}
	if (log->skipped == 0 || now_ms < log->skipped_since_ms + DRIVER_LOG_PERIOD_MS)
		return false;
	out->priority = LOG_WARNING;
	snprintf(out->text, sizeof(out->text), "the rate limit left out %" PRIu64 " message%s",
		log->skipped, log->skipped == 1 ? "" : "s");
	log->skipped = 0;
	return true;
}
