// SPDX-License-Identifier: BSD-3-Clause
// The options by which coturn refuses something that the relay would serve. See coturn_import.h.
#include "controlplane/relayctl/coturn/coturn_import.h"

bool coturn_import_relays(const struct coturn_file *file)
{
	return !coturn_file_is_on(file, "stun-only") && !coturn_file_is_on(file, "no-udp-relay");
}

static bool has_certificate(const struct coturn_file *file)
{
	return !file->lacks_pem && coturn_file_last(file, "cert") != NULL &&
	       coturn_file_last(file, "pkey") != NULL;
}

bool coturn_import_has_tls(const struct coturn_file *file)
{
	return has_certificate(file) && !coturn_file_is_on(file, "no-tls") &&
	       coturn_file_last(file, "tcp-proxy-port") == NULL;
}

// Newer releases also need the key dtls.
bool coturn_import_has_dtls(const struct coturn_file *file)
{
	return has_certificate(file) && !coturn_file_is_on(file, "no-dtls");
}

static bool has_value(const struct coturn_file *file, const char *name)
{
	const struct coturn_line *line = coturn_file_last(file, name);
	return line != NULL && line->value[0] != 0;
}

static bool is_no_colon(const struct coturn_file *file, const char *name)
{
	return has_value(file, name) && coturn_file_last(file, name)->value[0] != ':';
}

void coturn_import_restrictions(const struct coturn_file *file)
{
	const bool relays = coturn_import_relays(file), tls = coturn_import_has_tls(file);
	const struct {
		const char *name;
		bool (*is_set)(const struct coturn_file *file, const char *name);
		bool matters;
	} rows[] = {
		{"secure-stun", coturn_file_is_on, !coturn_file_is_on(file, "no-stun")},
		{"listening-device", has_value, true},
		{"relay-device", has_value, relays},
		{"check-origin-consistency", coturn_file_is_on, relays},
		// The relay would take a part of the user's name for the expiry.
		{"rest-api-separator", is_no_colon, relays},
		{"CA-file", has_value, tls},
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		struct coturn_line *line = coturn_file_last(file, rows[i].name);
		if (rows[i].matters && rows[i].is_set(file, rows[i].name))
			coturn_line_refuse(line, line->key.reason);
	}
}
