// SPDX-License-Identifier: BSD-3-Clause
// Values of [turn] with a syntax of their own: rates, tenants and secrets. No error text holds a
// secret. Private to lib/config.
#pragma once

#include "lib/config/parser.h"
#include "lib/config/printer.h"

// Parses "2.5Mbit" or "0" into bit/s. Returns false with the error noted.
bool config_rate_parse(struct config_parser *parser, const char *text, uint64_t *out);
// Appends a rate in the largest unit that is exact.
void config_rate_append(char text[static CONFIG_PRINTED_SIZE], uint64_t rate);

// Parse, print and compare `tenant`, as struct config_key describes it.
void config_tenant_parse(struct config_parser *parser, const char *value);
void config_tenant_print(const struct config *config, unsigned item, struct config_printer *out);
void config_tenant_walk(const struct config *config, struct config_feed *feed);

// Gives a secret to a tenant of the configuration, or with NULL to the relay. Returns NULL, or what
// is wrong.
const char *config_secret_add(
	struct config *config, struct config_tenant *tenant, const char *secret);
// Does the same with an API key.
[[nodiscard]] const char *config_api_key_add(
	struct config *config, struct config_tenant *tenant, const char *key);
// Parses an absolute path, or the name of a systemd credential.
void config_secret_file_parse(
	struct config_parser *parser, const char *value, char out[static CONFIG_PATH_SIZE]);

// ---- turn_credentials.c ----

extern const struct config_choice config_auth_methods[];

void config_parse_realm(struct config_parser *parser, const char *value);
void config_parse_blocked(struct config_parser *parser, const char *value);
void config_parse_auth(struct config_parser *parser, const char *value);
void config_parse_secret(struct config_parser *parser, const char *value);
void config_parse_user(struct config_parser *parser, const char *value);
void config_parse_secret_file(struct config_parser *parser, const char *value);
void config_print_secret_file(
	const struct config *config, unsigned item, struct config_printer *out);
void config_print_realm(const struct config *config, unsigned item, struct config_printer *out);
void config_print_blocked(const struct config *config, unsigned item, struct config_printer *out);
void config_print_auth(const struct config *config, unsigned item, struct config_printer *out);
void config_print_user(const struct config *config, unsigned item, struct config_printer *out);
void config_walk_realm(const struct config *config, struct config_feed *feed);
void config_walk_secrets(const struct config *config, struct config_feed *feed);
void config_walk_users(const struct config *config, struct config_feed *feed);

// ---- alternate.c ----

void config_parse_alternate(struct config_parser *parser, const char *value);
void config_print_alternate(const struct config *config, unsigned item, struct config_printer *out);
