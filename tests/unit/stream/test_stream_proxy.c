// SPDX-License-Identifier: BSD-3-Clause
// Proxies as people write them into https_proxy, what no_proxy excepts, CONNECT and its answers;
// and the datagrams that wait for a slow stream.
#include "endpoint/stream/outbox.h"
#include "endpoint/stream/proxy.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

static const struct endpoint_transport relay = {4, {203, 0, 113, 9}, 443};
static const struct endpoint_transport relay6 = {6, {0x20, 0x01, 0x0d, 0xb8, [15] = 9}, 443};

static void test_urls(void **state)
{
	(void)state;
	static const struct {
		const char *url;
		int result;
		const char *host;
		uint16_t port;
		const char *credentials;
	} rows[] = {
		{"http://proxy.example:3128", 1, "proxy.example", 3128, ""},
		{" HTTP://proxy.example:3128/\r\n", 1, "proxy.example", 3128, ""},
		{"proxy.example", 1, "proxy.example", 80, ""},
		{"10.0.0.1:8080", 1, "10.0.0.1", 8080, ""},
		{"http://[2001:db8::1]:3128", 1, "2001:db8::1", 3128, ""},
		{"http://[2001:db8::1]", 1, "2001:db8::1", 80, ""},
		// RFC 7617 2
		{"http://Aladdin:open%20sesame@p:1", 1, "p", 1, "QWxhZGRpbjpvcGVuIHNlc2FtZQ=="},
		{"http://Aladdin:open sesame@p:1", 1, "p", 1, "QWxhZGRpbjpvcGVuIHNlc2FtZQ=="},
		{"http://a:b@c/d@p:1", 1, "p", 1, "YTpiQGMvZA=="},
		{"http://a%3Ab@p:1", 1, "p", 1, "YTpiOg=="},
		{"", 0, "", 0, ""},
		{" ", 0, "", 0, ""},
		{"https://proxy.example:3128", -EPROTONOSUPPORT, NULL, 0, NULL},
		{"socks5://proxy.example:1080", -EPROTONOSUPPORT, NULL, 0, NULL},
		{"http://", -EINVAL, NULL, 0, NULL},
		{"http://:3128", -EINVAL, NULL, 0, NULL},
		{"http://p:", -EINVAL, NULL, 0, NULL},
		{"http://p:0", -EINVAL, NULL, 0, NULL},
		{"http://p:65536", -EINVAL, NULL, 0, NULL},
		{"http://p:99999999999999999999", -EINVAL, NULL, 0, NULL},
		{"http://p:31a", -EINVAL, NULL, 0, NULL},
		{"http://[::1", -EINVAL, NULL, 0, NULL},
		{"http://[::1]3128", -EINVAL, NULL, 0, NULL},
		{"http://a:%4@p:1", -EINVAL, NULL, 0, NULL},
		{"http://a:%zz@p:1", -EINVAL, NULL, 0, NULL},
		{"http://a:%00@p:1", -EINVAL, NULL, 0, NULL},
	};
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		struct proxy proxy = {0};
		print_message("%s\n", rows[i].url);
		assert_int_equal(
			proxy_choose(&proxy, rows[i].url, NULL, &relay, NULL), rows[i].result);
		if (rows[i].result < 0)
			continue;
		assert_string_equal(proxy.host, rows[i].host);
		assert_int_equal(proxy.port, rows[i].port);
		assert_string_equal(proxy.credentials, rows[i].credentials);
	}
	assert_int_equal(proxy_choose(&(struct proxy){0}, NULL, NULL, &relay, NULL), 0);
}

static void test_exceptions(void **state)
{
	(void)state;
	static const struct {
		const char *list;
		bool v4, v6; // excepted
	} rows[] = {
		{"*", true, true},
		{"203.0.113.9", true, false},
		{"localhost, 203.0.113.0/24", true, false},
		{"localhost 2001:db8::/32\n", false, true},
		{",,203.0.113.8,.example.org,203.0.113.9.example.org", false, false},
		{"0.0.0.0/0", true, false},
		{"", false, false},
	};
	struct proxy proxy;
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		print_message("%s\n", rows[i].list);
		assert_int_equal(
			proxy_choose(&proxy, "p:1", rows[i].list, &relay, NULL), !rows[i].v4);
		assert_int_equal(
			proxy_choose(&proxy, "p:1", rows[i].list, &relay6, NULL), !rows[i].v6);
	}
}

static void test_names(void **state)
{
	(void)state;
	static const struct {
		const char *list;
		bool excepted;
	} rows[] = {
		{"relay.example.org", true},
		{"Example.ORG", true},
		{".example.org", true},
		{"10.0.0.0/8,org", true},
		{"y.example.org", false},
		{"relay.example.org.", false},
		{"my.relay.example.org", false},
		{".", false},
	};
	struct proxy proxy;
	char request[PROXY_REQUEST_SIZE], longest[254];
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		print_message("%s\n", rows[i].list);
		assert_int_equal(
			proxy_choose(&proxy, "p:1", rows[i].list, &relay, "relay.example.org"),
			!rows[i].excepted);
	}
	assert_int_equal(proxy_choose(&proxy, "p:1", NULL, &relay, "relay.example.org"), 1);
	proxy_request(&proxy, &relay, "relay.example.org", request);
	assert_string_equal(request,
		"CONNECT relay.example.org:443 HTTP/1.1\r\nHost: relay.example.org:443\r\n\r\n");
	memset(longest, 'a', sizeof(longest) - 1);
	longest[sizeof(longest) - 1] = 0;
	size_t size = proxy_request(&proxy, &relay, longest, request);
	assert_int_equal(size, strlen(request));
	assert_string_equal(request + size - 4, "\r\n\r\n");
}

static void test_environment(void **state)
{
	(void)state;
	struct proxy proxy;
	unsetenv("https_proxy");
	unsetenv("no_proxy");
	unsetenv("NO_PROXY");
	setenv("HTTPS_PROXY", "capitals:1", 1);
	assert_int_equal(proxy_from_environment(&proxy, &relay, NULL), 1);
	assert_string_equal(proxy.host, "capitals");
	setenv("https_proxy", "small:1", 1);
	assert_int_equal(proxy_from_environment(&proxy, &relay, NULL), 1);
	assert_string_equal(proxy.host, "small");
	setenv("https_proxy", "", 1); // none, whatever the other one says
	assert_int_equal(proxy_from_environment(&proxy, &relay, NULL), 0);
}

static void test_request(void **state)
{
	(void)state;
	struct proxy proxy;
	char request[PROXY_REQUEST_SIZE];
	assert_int_equal(proxy_choose(&proxy, "p:1", NULL, &relay, NULL), 1);
	size_t size = proxy_request(&proxy, &relay, NULL, request);
	assert_int_equal(size, strlen(request));
	assert_string_equal(
		request, "CONNECT 203.0.113.9:443 HTTP/1.1\r\nHost: 203.0.113.9:443\r\n\r\n");
	assert_int_equal(proxy_choose(&proxy, "a:b@p:1", NULL, &relay6, NULL), 1);
	proxy_request(&proxy, &relay6, NULL, request);
	assert_string_equal(request,
		"CONNECT [2001:db8::9]:443 HTTP/1.1\r\nHost: [2001:db8::9]:443\r\n"
		"Proxy-Authorization: Basic YTpi\r\n\r\n");
	// The longest that are taken fit.
	char longest[800] = "";
	memset(longest, 'a', 368);
	strcat(longest, "@p:1");
	assert_int_equal(proxy_choose(&proxy, longest, NULL, &relay6, NULL), 1);
	size = proxy_request(&proxy, &relay6, NULL, request);
	assert_int_equal(size, strlen(request));
	memmove(longest + 1, longest, strlen(longest) + 1);
	assert_int_equal(proxy_choose(&proxy, longest, NULL, &relay6, NULL), -EINVAL);
}

static void test_answers(void **state)
{
	(void)state;
	static const struct {
		const char *bytes;
		int result;
		unsigned status, behind; // behind the head
	} rows[] = {
		{"HTTP/1.1 200 OK\r\n\r\n", 1, 200, 0},
		{"HTTP/1.0 200 Connection established\r\nVia: x\r\n\r\n", 1, 200, 0},
		{"HTTP/1.1 200\n\n", 1, 200, 0},
		{"HTTP/1.1 102 Processing\r\n\r\nHTTP/1.1 403 Forbidden\r\nA: b\r\n\r\nno", 1, 403,
			2},
		{"HTTP/1.1 200 OK\r\nVia: x\r\n", 0, 0, 0},
		{"HTTP/1.1 102 Processing\r\n\r\n", 0, 0, 0},
		{"HTT", 0, 0, 0},
		{"", 0, 0, 0},
		{"SSH-2.0-OpenSSH\r\n", -EBADMSG, 0, 0},
		{"HTTP/2 200 OK\r\n\r\n", -EBADMSG, 0, 0},
		{"HTTP/1.1 2xx OK\r\n\r\n", -EBADMSG, 0, 0},
	};
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		struct proxy_answer answer = {0};
		const size_t count = strlen(rows[i].bytes);
		print_message("%s\n", rows[i].bytes);
		assert_int_equal(proxy_answer(rows[i].bytes, count, &answer), rows[i].result);
		assert_int_equal(answer.status, rows[i].status);
		if (rows[i].result > 0)
			assert_int_equal(answer.size, count - rows[i].behind);
	}
}

static void test_outbox(void **state)
{
	(void)state;
	static struct outbox outbox;
	const uint8_t control[] = {NATIVE_FIRST_CONTROL, 1}, voice[] = {NATIVE_FIRST_HANDLE, 0, 2};
	const struct outbox_piece *piece;

	assert_null(outbox_next(&outbox, 1000));
	outbox_put(&outbox, voice, sizeof(voice), 1000);
	outbox_put(&outbox, control, sizeof(control), 1000);
	outbox_put(&outbox, voice, sizeof(voice), 1200);
	piece = outbox_next(&outbox, 1250);
	assert_int_equal(piece->size, 7);
	assert_memory_equal(piece->bytes, "\x09\0\0\x03\x06\0\x02", 7);
	// Old voice goes, old requests do not.
	piece = outbox_next(&outbox, 1251);
	assert_memory_equal(piece->bytes, "\x09\0\0\x02\x04\x01", 6);
	outbox_drop(&outbox);
	assert_int_equal(outbox_next(&outbox, 1251)->since, 1200);
	assert_null(outbox_next(&outbox, 2000));
	// The oldest makes room.
	for (unsigned i = 0; i < OUTBOX_PLACES + 3; i++)
		outbox_put(&outbox, control, sizeof(control), i);
	assert_int_equal(outbox.count, OUTBOX_PLACES);
	assert_int_equal(outbox_next(&outbox, 2000)->since, 3);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_urls),
		cmocka_unit_test(test_exceptions),
		cmocka_unit_test(test_names),
		cmocka_unit_test(test_environment),
		cmocka_unit_test(test_request),
		cmocka_unit_test(test_answers),
		cmocka_unit_test(test_outbox),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
