// SPDX-License-Identifier: BSD-3-Clause
// Asking a UPnP router with several connections, of which not the first is in use, and one that
// grants no mapping for a time. The router is played as its standard and libminiupnpc's description
// say: WANIPConnection:1, 2.4.16 (error 501, 725) and 2.4.18.
// Beside it: the clock by which mappings live.
// wrap: clock_gettime
// wrap: UPNP_GetIGDFromUrl
// wrap: GetUPNPUrls
// wrap: FreeUPNPUrls
// wrap: UPNP_GetExternalIPAddress
// wrap: UPNP_AddPortMapping
#include "endpoint/portmap/private.h"

#include <miniupnpc/miniupnpc.h>
#include <miniupnpc/upnpcommands.h>

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static struct {
	bool second_is_up;
	int refuses_times_with;  // error of a mapping with a lifetime; 0: none
	unsigned lasting, timed; // mappings asked for
	char asked[64];          // the service that has mapped
} router;

int __wrap_UPNP_GetIGDFromUrl(
	const char *description, struct UPNPUrls *urls, struct IGDdatas *data, char *own, int size);
int __wrap_UPNP_GetIGDFromUrl(
	const char *description, struct UPNPUrls *urls, struct IGDdatas *data, char *own, int size)
{
	assert_string_equal(description, "http://192.168.1.1/description.xml");
	snprintf(own, (size_t)size, "192.168.1.7");
	snprintf(data->first.servicetype, MINIUPNPC_URL_MAXSIZE, "WANIPConnection:1");
	snprintf(data->second.servicetype, MINIUPNPC_URL_MAXSIZE, "WANPPPConnection:1");
	urls->controlURL = strdup("http://192.168.1.1/ip");
	return 1;
}

void __wrap_GetUPNPUrls(
	struct UPNPUrls *urls, struct IGDdatas *data, const char *description, unsigned scope);
void __wrap_GetUPNPUrls(
	struct UPNPUrls *urls, struct IGDdatas *data, const char *description, unsigned scope)
{
	(void)description;
	(void)scope;
	assert_string_equal(data->first.servicetype, "WANPPPConnection:1");
	urls->controlURL = strdup("http://192.168.1.1/ppp");
}

void __wrap_FreeUPNPUrls(struct UPNPUrls *urls);
void __wrap_FreeUPNPUrls(struct UPNPUrls *urls)
{
	free(urls->controlURL);
	urls->controlURL = NULL;
}

int __wrap_UPNP_GetExternalIPAddress(const char *control, const char *service, char *address);
int __wrap_UPNP_GetExternalIPAddress(const char *control, const char *service, char *address)
{
	bool second = strcmp(service, "WANPPPConnection:1") == 0;
	assert_string_equal(control, second ? "http://192.168.1.1/ppp" : "http://192.168.1.1/ip");
	strcpy(address, second == router.second_is_up ? "203.0.113.9" : "0.0.0.0");
	return 0;
}

int __wrap_UPNP_AddPortMapping(const char *control, const char *service, const char *outside,
	const char *inside, const char *client, const char *what, const char *protocol,
	const char *remote, const char *lifetime);
int __wrap_UPNP_AddPortMapping(const char *control, const char *service, const char *outside,
	const char *inside, const char *client, const char *what, const char *protocol,
	const char *remote, const char *lifetime)
{
	(void)control;
	(void)what;
	(void)remote;
	assert_string_equal(outside, "40000");
	assert_string_equal(inside, "40000");
	assert_string_equal(client, "192.168.1.7");
	assert_string_equal(protocol, "UDP");
	snprintf(router.asked, sizeof(router.asked), "%s", service);
	if (strcmp(lifetime, "0") == 0) {
		router.lasting++;
		return 0;
	}
	router.timed++;
	return router.refuses_times_with;
}

static uint64_t asleep_s; // in all

int __real_clock_gettime(clockid_t clock, struct timespec *out);
int __wrap_clock_gettime(clockid_t clock, struct timespec *out);
int __wrap_clock_gettime(clockid_t clock, struct timespec *out)
{
	int result = __real_clock_gettime(clock, out);
	// clock_gettime(2): of the two only CLOCK_BOOTTIME counts while the system is suspended.
	if (clock == CLOCK_BOOTTIME)
		out->tv_sec += (time_t)asleep_s;
	return result;
}

// A router gives a port to somebody else once its time is over, also while we sleep.
static void mappings_grow_old_while_the_machine_sleeps(void **state)
{
	uint64_t before = asking_now(NULL);
	(void)state;
	asleep_s = 8 * 3600;
	assert_in_range(asking_now(NULL) - before, 8 * 3600 * 1000, 8 * 3600 * 1000 + 60000);
	asleep_s = 0;
}

static struct upnp_task map(void)
{
	struct upnp_task task = {
		.wish = UPNP_MAP,
		.description = "http://192.168.1.1/description.xml",
		.own = {.family = 4, .address = {192, 168, 1, 7}, .port = 40000},
		.lifetime_s = 3600,
	};
	upnp_work(&task);
	return task;
}

static void each_connection_is_tried(void **state)
{
	(void)state;
	for (int second = 0; second < 2; second++) {
		memset(&router, 0, sizeof(router));
		router.second_is_up = second;
		struct upnp_task task = map();
		assert_int_equal(task.error, 0);
		assert_int_equal(task.external.port, 40000);
		assert_int_equal(task.external.address[0], 203);
		assert_string_equal(
			router.asked, second ? "WANPPPConnection:1" : "WANIPConnection:1");
	}
}

static void a_lasting_mapping_where_no_timed_one_is_granted(void **state)
{
	static const int errors[] = {402, 501, 725};
	(void)state;
	for (int i = 0; i < 3; i++) {
		memset(&router, 0, sizeof(router));
		router.refuses_times_with = errors[i];
		struct upnp_task task = map();
		assert_int_equal(task.error, 0);
		assert_true(task.lasting);
		assert_int_equal(router.timed, 1);
		assert_int_equal(router.lasting, 1);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(mappings_grow_old_while_the_machine_sleeps),
		cmocka_unit_test(each_connection_is_tried),
		cmocka_unit_test(a_lasting_mapping_where_no_timed_one_is_granted),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
