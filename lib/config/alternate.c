// SPDX-License-Identifier: BSD-3-Clause
// The value of [turn] alternate-server.

#include "lib/config/relay_words.h"
#include "lib/config/turn_values.h"

#include <strings.h>

static const char *const transports[] = {"udp", "tcp", "tls"}; // by bit of enum config_transport
enum { TRANSPORTS = sizeof(transports) / sizeof(*transports) };

void config_parse_alternate(struct config_parser *parser, const char *value)
{
	struct config *config = parser->config;
	struct config_alternate line = {0};
	char word[CONFIG_RELAY_WORD_SIZE] = "";

	if (!config_relay_word(&value, word) || !config_relay_place(word, &line.at)) {
		config_fail(parser,
			"\"%.64s\" is not a server's address; expected one like 192.0.2.7, "
			"192.0.2.7:3478 or [2001:db8::7]:3478",
			word);
		return;
	}
	config_unmap(&line.at.address);
	while (config_relay_word(&value, word)) {
		unsigned bit = 0;
		while (bit < TRANSPORTS && strcasecmp(word, transports[bit]) != 0)
			bit++;
		if (bit == TRANSPORTS) {
			config_fail(parser,
				"\"%.64s\" is not a transport; expected udp, tcp or tls, and one "
				"server on each line",
				word);
			return;
		}
		line.transports |= 1u << bit;
	}
	if (line.transports == 0)
		line.transports = CONFIG_BY_UDP | CONFIG_BY_TCP;
	if (config->turn.alternate_count == CONFIG_ALTERNATES_MAX)
		config_fail(parser, "too many; expected at most %d", CONFIG_ALTERNATES_MAX);
	else
		config->turn.alternates[config->turn.alternate_count++] = line;
}

void config_print_alternate(const struct config *config, unsigned item, struct config_printer *out)
{
	const struct config_alternate *line = &config->turn.alternates[item];
	char text[CONFIG_PRINTED_SIZE] = "", word[CONFIG_RELAY_WORD_SIZE];

	config_append(text, "%s", out->endpoint(&line->at, word));
	for (unsigned bit = 0; bit < TRANSPORTS; bit++)
		if (line->transports & 1u << bit)
			config_append(text, " %s", transports[bit]);
	out->text(out, text);
}
