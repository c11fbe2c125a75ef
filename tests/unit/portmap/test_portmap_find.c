// SPDX-License-Identifier: BSD-3-Clause
// How a router is found: the kernel's answer about a route, a UPnP gateway's answer to a search;
// and the thread that talks to one, which nobody has to wait for.
#include "endpoint/io/background.h"
#include "endpoint/portmap/gateway.h"
#include "endpoint/portmap/ssdp.h"

#include <linux/rtnetlink.h>
#include <sys/socket.h>

#include <errno.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

// ---- the route ----

struct answer {
	struct nlmsghdr header;
	struct rtmsg route;
	struct {
		struct rtattr head;
		uint8_t address[4];
	} attributes[3];
};

static struct answer route(uint8_t type, unsigned attributes)
{
	return (struct answer){
		.header = {.nlmsg_type = RTM_NEWROUTE,
			.nlmsg_len = (uint32_t)(sizeof(struct nlmsghdr) + sizeof(struct rtmsg) +
						8 * attributes)},
		.route = {.rtm_family = AF_INET, .rtm_type = type},
		.attributes = {{{8, RTA_DST}, {11, 0, 0, 1}}, {{8, RTA_PREFSRC}, {192, 168, 1, 2}},
			{{8, RTA_GATEWAY}, {192, 168, 1, 1}}},
	};
}

static void reads_a_route(void **state)
{
	(void)state;
	struct endpoint_transport router, own;
	struct answer answer = route(RTN_UNICAST, 3);
	assert_int_equal(gateway_read(&answer, sizeof(answer), &router, &own), 0);
	assert_memory_equal(router.address, ((uint8_t[]){192, 168, 1, 1}), 4);
	assert_memory_equal(own.address, ((uint8_t[]){192, 168, 1, 2}), 4);
	for (size_t size = 0; size < sizeof(answer); size++)
		assert_int_equal(gateway_read(&answer, size, &router, &own), -EPROTO);
	answer = route(RTN_UNICAST, 2); // on the link
	assert_int_equal(gateway_read(&answer, sizeof(answer), &router, &own), -ENOENT);
	answer = route(RTN_LOCAL, 3); // this host
	assert_int_equal(gateway_read(&answer, sizeof(answer), &router, &own), -ENOENT);
	answer.header.nlmsg_type = NLMSG_ERROR;
	const int error = -ENETUNREACH;
	memcpy(&answer.route, &error, sizeof(error));
	assert_int_equal(gateway_read(&answer, sizeof(answer), &router, &own), -ENETUNREACH);
}

static void this_host_needs_no_router(void **state)
{
	(void)state;
	const struct endpoint_transport loopback = {4, {127, 0, 0, 1}, 0};
	struct endpoint_transport router, own;
	assert_int_equal(gateway_towards(&loopback, &router, &own), -ENOENT);
}

// ---- the gateway ----

static int take(const char *text, char url[SSDP_URL_MAX])
{
	const struct endpoint_transport source = {4, {192, 168, 1, 1}, SSDP_PORT};
	return ssdp_read(&source, text, strlen(text), url);
}

static void reads_where_a_gateway_is(void **state)
{
	(void)state;
	static const char *const good[] = {
		"HTTP/1.1 200 OK\r\nST: x\r\nLOCATION: http://192.168.1.1:5000/root.xml\r\n\r\n",
		"HTTP/1.1 200 OK\nlocation:http://192.168.1.1:5000/root.xml",
		"HTTP/1.1 200\r\nLocation: \t http://192.168.1.1:5000/root.xml\r\n",
	};
	static const char *const bad[] = {
		"",
		"HTTP/1.1 200 OK",
		"HTTP/1.1 404 Not Found\r\nLOCATION: http://192.168.1.1/\r\n",
		"NOTIFY * HTTP/1.1\r\nLOCATION: http://192.168.1.1/\r\n",
		"HTTP/1.1 200 OK\r\nLOCATION: http://192.168.1.66:5000/root.xml\r\n",
		"HTTP/1.1 200 OK\r\nLOCATION: http://192.168.1.1.example.org/\r\n",
		"HTTP/1.1 200 OK\r\nLOCATION: http://192.168.1.1@example.org/\r\n",
		"HTTP/1.1 200 OK\r\nLOCATION: https://192.168.1.1/\r\n",
		"HTTP/1.1 200 OK\r\nLOCATION: \r\n",
		"HTTP/1.1 200 OK\r\nLOCATION: http://192.168.1.1/ x\r\n",
		"HTTP/1.1 200 OK\r\nLOCATIONS: http://192.168.1.1/\r\n",
	};
	char url[SSDP_URL_MAX], text[600];
	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
		assert_int_equal(take(good[i], url), 0);
		assert_string_equal(url, "http://192.168.1.1:5000/root.xml");
	}
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		assert_int_equal(take(bad[i], url), -EBADMSG);
	snprintf(text, sizeof(text), "HTTP/1.1 200 OK\r\nLOCATION: http://192.168.1.1/%0*d\r\n",
		SSDP_URL_MAX, 0);
	assert_int_equal(take(text, url), -EBADMSG);
}

// ---- the thread ----

static sem_t go, gone;
static int done_with;

static void add_one(void *data)
{
	++*(int *)data;
}

static void wait_to_go(void *data)
{
	(void)data;
	sem_wait(&go);
	sem_post(&gone);
}

static void on_done(void *context, const void *data)
{
	assert_ptr_equal(context, &done_with);
	done_with = *(const int *)data;
}

static void tells_the_loop_what_has_become_of_it(void **state)
{
	(void)state;
	uv_loop_t loop;
	const int number = 41;
	uv_loop_init(&loop);
	assert_non_null(
		background_start(&loop, &number, sizeof(number), add_one, on_done, &done_with));
	uv_run(&loop, UV_RUN_DEFAULT);
	assert_int_equal(done_with, 42);
	assert_int_equal(uv_loop_close(&loop), 0);
}

static void nobody_waits_for_what_is_abandoned(void **state)
{
	(void)state;
	uv_loop_t loop;
	const int number = 0;
	done_with = -1;
	uv_loop_init(&loop);
	struct background *background =
		background_start(&loop, &number, sizeof(number), wait_to_go, on_done, &done_with);
	assert_non_null(background);
	background_abandon(background);
	uv_run(&loop, UV_RUN_DEFAULT); // ends, though the thread does not
	assert_int_equal(uv_loop_close(&loop), 0);
	sem_post(&go);
	sem_wait(&gone);
	assert_int_equal(done_with, -1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(reads_a_route),
		cmocka_unit_test(this_host_needs_no_router),
		cmocka_unit_test(reads_where_a_gateway_is),
		cmocka_unit_test(tells_the_loop_what_has_become_of_it),
		cmocka_unit_test(nobody_waits_for_what_is_abandoned),
	};
	sem_init(&go, 0, 0);
	sem_init(&gone, 0, 0);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
