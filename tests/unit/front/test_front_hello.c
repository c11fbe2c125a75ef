// SPDX-License-Identifier: BSD-3-Clause
// The ClientHello that GnuTLS makes, and what becomes of it when it is cut or changed.
#include "front/hello.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <gnutls/gnutls.h>

#include <cmocka.h>

struct made {
	uint8_t bytes[HELLO_MAX];
	size_t length;
};

static ssize_t keep(gnutls_transport_ptr_t to, const void *bytes, size_t length)
{
	struct made *made = to;
	assert_true(made->length + length <= sizeof(made->bytes));
	memcpy(made->bytes + made->length, bytes, length);
	made->length += length;
	return (ssize_t)length;
}

static ssize_t nothing(gnutls_transport_ptr_t from, void *bytes, size_t room)
{
	(void)from, (void)bytes, (void)room;
	errno = EAGAIN;
	return -1;
}

static struct made *make(const char *protocol)
{
	struct made *made = calloc(1, sizeof(*made));
	gnutls_session_t session;
	gnutls_certificate_credentials_t credentials;
	const gnutls_datum_t name = {
		(void *)(uintptr_t)protocol, protocol ? (unsigned)strlen(protocol) : 0};
	gnutls_certificate_allocate_credentials(&credentials);
	gnutls_init(&session, GNUTLS_CLIENT | GNUTLS_NONBLOCK);
	gnutls_set_default_priority(session);
	gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, credentials);
	gnutls_server_name_set(session, GNUTLS_NAME_DNS, "relay.example", 13);
	if (protocol)
		gnutls_alpn_set_protocols(session, &name, 1, 0);
	gnutls_transport_set_ptr(session, made);
	gnutls_transport_set_push_function(session, keep);
	gnutls_transport_set_pull_function(session, nothing);
	assert_int_equal(gnutls_handshake(session), GNUTLS_E_AGAIN);
	gnutls_deinit(session);
	gnutls_certificate_free_credentials(credentials);
	return made;
}

static void test_protocols(void **state)
{
	(void)state;
	static const struct {
		const char *protocol;
		bool http, other;
	} cases[] = {{NULL, false, false}, {"http/1.1", true, false}, {"h2", false, true},
		{"stun.turn", false, true}, {"\x3A\x3A", false, false}};
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		struct made *made = make(cases[i].protocol);
		struct hello hello;
		size_t needed;
		assert_int_equal(hello_read(made->bytes, made->length, &hello, &needed), 1);
		assert_int_equal(needed, made->length);
		assert_int_equal(hello.http, cases[i].http);
		assert_int_equal(hello.other_protocol, cases[i].other);
		assert_true(hello.tls13);
		// In pieces: nothing is told before it is whole, but how much is missing.
		for (size_t part = 0; part < made->length; part++) {
			assert_int_equal(hello_read(made->bytes, part, &hello, &needed), 0);
			assert_true(needed > part && needed <= made->length);
		}
		free(made);
	}
}

static void test_records_of_any_size(void **state)
{
	(void)state;
	struct made *made = make("http/1.1"), *cut = malloc(sizeof(*cut));
	for (size_t most = 1; most <= UINT8_MAX; most++) {
		struct hello hello;
		size_t needed = 0;
		cut->length = 0;
		for (size_t at = HELLO_RECORD_HEADER; at < made->length; at += most) {
			const size_t size = made->length - at < most ? made->length - at : most;
			const uint8_t header[] = {HELLO_FIRST, 3, 1, 0, (uint8_t)size};
			assert_int_equal(hello_read(cut->bytes, cut->length, &hello, &needed), 0);
			keep(cut, header, sizeof(header));
			keep(cut, made->bytes + at, size);
		}
		assert_int_equal(hello_read(cut->bytes, cut->length, &hello, &needed), 1);
		assert_true(needed == cut->length && hello.http && hello.tls13);
	}
	free(cut);
	free(made);
}

// A length that reaches behind its part, wherever it stands.
static void test_false_lengths(void **state)
{
	(void)state;
	struct made *made = make("h2");
	unsigned refused = 0;
	for (size_t at = 9; at < made->length; at++) {
		struct hello hello;
		size_t needed;
		uint8_t *copy = malloc(made->length);
		memcpy(copy, made->bytes, made->length);
		copy[at] = 0xFF;
		int result = hello_read(copy, made->length, &hello, &needed);
		assert_true(result == 1 || result == -EBADMSG);
		refused += result < 0;
		free(copy);
	}
	assert_true(refused >= 4);
	free(made);
}

static void test_others(void **state)
{
	(void)state;
	static const uint8_t wrong[][6] = {
		{23, 3, 1, 0, 10, 1},      // no handshake
		{22, 2, 0, 0, 10, 1},      // no TLS
		{22, 3, 1, 0, 10, 2},      // no ClientHello
		{22, 3, 1, 0, 0, 1},       // empty
		{22, 3, 1, 0x40, 0x01, 1}, // longer than a record may be
	};
	struct hello hello;
	size_t needed;
	for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++)
		assert_int_equal(hello_read(wrong[i], sizeof(wrong[i]), &hello, &needed), -EBADMSG);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_protocols),
		cmocka_unit_test(test_records_of_any_size),
		cmocka_unit_test(test_false_lengths),
		cmocka_unit_test(test_others),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
