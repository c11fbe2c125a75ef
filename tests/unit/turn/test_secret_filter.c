// SPDX-License-Identifier: BSD-3-Clause
// The filter finds the secret of a request that GnuTLS has signed, and no other. Secrets, names,
// realms and messages have every length around the ends of the hashes' blocks.
// wrap: cpu_has_avx2
// wrap: cpu_has_avx512
#include "controlplane/turn/secret_filter.h"
#include "lib/wire/stun_integrity.h"
#include "tests/unit/fixtures/cpu_builds.h"

#include <stdlib.h>
#include <string.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { SECRETS = 200, TEXT_SIZE = 256, REQUESTS = 600 };

static char secrets[SECRETS][TEXT_SIZE];
static struct filter_secret prepared[SECRETS];

static unsigned below(unsigned bound)
{
	static unsigned short seed[3] = {1};
	return (unsigned)nrand48(seed) % bound;
}

static void draw_text(char text[static TEXT_SIZE], unsigned length)
{
	for (unsigned i = 0; i < length; i++)
		text[i] = (char)(1 + below(255));
	text[length] = 0;
}

static size_t write_request(
	uint8_t out[static 4 * TEXT_SIZE], const struct filter_request *request, const char *secret)
{
	char password[29], text[TEXT_SIZE];
	struct stun_key key;
	stun_rest_password(secret, request->name, request->name_length, password);
	assert_int_equal(stun_key_long_term(STUN_PASSWORD_MD5, request->name, request->name_length,
				 request->realm, password, strlen(password), &key),
		0);
	draw_text(text, TEXT_SIZE - 1);
	struct stun_builder b = stun_begin(
		out, (size_t)4 * TEXT_SIZE, STUN_ALLOCATE, STUN_REQUEST, (const uint8_t *)text);
	stun_add(&b, STUN_USERNAME, request->name, request->name_length);
	stun_add(&b, STUN_SOFTWARE, text, below(TEXT_SIZE));
	stun_add_integrity(&b, &key);
	if (below(2))
		stun_add_fingerprint(&b);
	return stun_finish(&b);
}

static void try_one_request(void)
{
	char name[TEXT_SIZE], realm[TEXT_SIZE];
	uint8_t bytes[4 * TEXT_SIZE];
	uint16_t places[WIDE_COUNT];
	struct stun_message message;
	draw_text(name, 1 + below(200));
	draw_text(realm, 1 + below(127));
	const struct filter_request request = {&message, realm, name, strlen(name)};
	const unsigned first = below(SECRETS), right = below(WIDE_COUNT);
	for (unsigned n = 0; n < WIDE_COUNT; n++)
		places[n] = (uint16_t)((first + 7 * n) % SECRETS);
	const size_t size = write_request(bytes, &request, secrets[places[right]]);
	assert_int_equal(stun_parse(bytes, size, &message), 0);
	assert_int_equal(secret_filter_run(&request, prepared, places, WIDE_COUNT), 1u << right);
	assert_int_equal(secret_filter_run(&request, prepared, places, right), 0);
	bytes[message.integrity_offset + 4 + below(20)] ^= (uint8_t)(1u << below(8));
	assert_int_equal(secret_filter_run(&request, prepared, places, WIDE_COUNT), 0);
}

static void only_the_right_secret_fits_in_each_build(void **state)
{
	(void)state;
	for (build = 0; build < builds(); build++) {
		for (unsigned i = 0; i < SECRETS; i++) {
			draw_text(secrets[i], 1 + i);
			secret_filter_prepare(secrets[i], &prepared[i]);
		}
		for (unsigned i = 0; i < REQUESTS; i++)
			try_one_request();
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_right_secret_fits_in_each_build),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
