// SPDX-License-Identifier: BSD-3-Clause
// The cores and drivers of libendpoint without memory: each allocation of memory fails once while
// one is made. It is there as a whole or not at all, and leaves nothing in the loop.
//
// wrap: malloc wrap: calloc wrap: realloc wrap: reallocarray wrap: strdup wrap: strndup
// wrap: aligned_alloc wrap: posix_memalign wrap: open_memstream wrap: gateway_towards
#include "endpoint/agent/agent.h"
#include "endpoint/behaviour/discover.h"
#include "endpoint/driver.h"
#include "endpoint/netcheck/lifetime.h"
#include "endpoint/netcheck/netcheck_run.h"
#include "endpoint/phone/phone_driver.h"
#include "endpoint/portmap/portmap.h"
#include "endpoint/punch/punch.h"
#include "endpoint/relaymap/relaymap_driver.h"
#include "tests/interop/turn/turn_base.h"
#include "tests/interop/turn/turn_client.h"
#include "tests/unit/fixtures/scarce_memory.h"

#include <arpa/inet.h>
#include <sodium.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

// A socket of ours that never answers is all that there is to talk to.
static struct endpoint_transport nobody;
static uv_loop_t loop;

int __wrap_gateway_towards(const struct endpoint_transport *towards,
	struct endpoint_transport *router, struct endpoint_transport *own);

int __wrap_gateway_towards(const struct endpoint_transport *towards,
	struct endpoint_transport *router, struct endpoint_transport *own)
{
	(void)towards;
	(void)router;
	(void)own;
	return -ENETUNREACH;
}

static int open_nobody(void **state)
{
	struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size = sizeof(at);
	static int fd;
	fd = socket(AF_INET, SOCK_DGRAM, 0);
	assert_int_equal(bind(fd, (struct sockaddr *)&at, size), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &size), 0);
	nobody = (struct endpoint_transport){
		.family = 4, .address = {127, 0, 0, 1}, .port = ntohs(at.sin_port)};
	*state = &fd;
	return 0;
}

static int close_nobody(void **state)
{
	close(*(int *)*state);
	return 0;
}

// ---- cores ----

static void *make_endpoint(void)
{
	const struct endpoint_config config = {.relay_count = 1, .relays = {nobody}};
	const struct endpoint_output output = {0};
	struct endpoint *made;
	return endpoint_create(&made, &config, &output) == 0 ? made : NULL;
}

static void free_endpoint(void *made)
{
	endpoint_free(made);
}

static void *make_agent(void)
{
	const struct agent_config config = {
		.local = {"abcdefgh", "abcdefghabcdefghabcdefghabcdefgh"}};
	const struct agent_output output = {0};
	struct agent *made;
	return agent_create(&made, &config, &output) == 0 ? made : NULL;
}

static void free_agent(void *made)
{
	agent_free(made);
}

static void *make_discover(void)
{
	const struct discover_config config = {.servers = {nobody}};
	const struct discover_output output = {0};
	struct discover *made;
	return discover_create(&made, &config, &output) == 0 ? made : NULL;
}

static void free_discover(void *made)
{
	discover_free(made);
}

static struct turn_client_config turn_config(void)
{
	return (struct turn_client_config){
		.server = nobody, .family = 4, .user = "alice", .password = "wonderland"};
}

static void *make_turn_client(void)
{
	const struct turn_client_config turn = turn_config();
	const struct turn_client_output output = {0};
	struct turn_client *made;
	return turn_client_create(&made, &turn, &output) == 0 ? made : NULL;
}

static void free_turn_client(void *made)
{
	turn_client_free(made);
}

static void *make_turn_base(void)
{
	const struct turn_client_config turn = turn_config();
	const struct turn_base_output output = {0};
	struct turn_base *made;
	return turn_base_create(&made, NULL, 0, &turn, &output) == 0 ? made : NULL;
}

static void free_turn_base(void *made)
{
	turn_base_free(made);
}

static void *make_lifetime(void)
{
	const struct netcheck_output output = {0};
	struct lifetime *made;
	return lifetime_create(&made, &nobody, &output) == 0 ? made : NULL;
}

static void free_lifetime(void *made)
{
	lifetime_free(made);
}

static void *make_punch(void)
{
	const struct punch_config config = {.relay = nobody};
	const struct punch_output output = {0};
	struct punch *made;
	return punch_create(&made, &config, &output) == 0 ? made : NULL;
}

static void free_punch(void *made)
{
	punch_free(made);
}

// ---- drivers ----

static void *make_endpoint_driver(void)
{
	const struct endpoint_config config = {.relay_count = 1, .relays = {nobody}};
	struct endpoint_driver *made;
	return endpoint_driver_create(&made, &loop, &config, NULL, NULL) == 0 ? made : NULL;
}

static void free_endpoint_driver(void *made)
{
	endpoint_driver_close(made, NULL, NULL);
}

static void *make_phone_driver(void)
{
	const struct phone_config config = {.relay_count = 1,
		.relays = {{.address_count = 1, .addresses = {nobody}}},
		.epoch_seconds = 3600};
	struct phone_driver *made;
	return phone_driver_create(&made, &loop, &config, NULL, NULL) == 0 ? made : NULL;
}

static void free_phone_driver(void *made)
{
	phone_driver_close(made, NULL, NULL);
}

static void *make_relaymap_driver(void)
{
	const struct relaymap_config config = {.no_lists = true};
	struct relaymap_driver *made;
	return relaymap_driver_create(&made, &loop, &config, NULL, NULL) == 0 ? made : NULL;
}

static void free_relaymap_driver(void *made)
{
	relaymap_driver_close(made, NULL, NULL);
}

static void *make_netcheck_run(void)
{
	const struct netcheck_config config = {.relay = {nobody}, .address_count = 1};
	struct netcheck_run *made;
	return netcheck_run_start(&made, &loop, &config, NULL, NULL) == 0 ? made : NULL;
}

static void free_netcheck_run(void *made)
{
	netcheck_run_close(made);
}

static void *make_lifetime_run(void)
{
	struct lifetime_run *made;
	return lifetime_run_start(&made, &loop, &nobody, NULL, NULL) == 0 ? made : NULL;
}

static void free_lifetime_run(void *made)
{
	lifetime_run_close(made);
}

static void *make_portmap(void)
{
	const struct portmap_config config = {.port = 5000};
	struct portmap *made;
	return portmap_create(&made, &loop, &config, NULL, NULL) == 0 ? made : NULL;
}

static void free_portmap(void *made)
{
	portmap_close(made, NULL, NULL);
}

static const struct maker {
	const char *name;
	void *(*make)(void);
	void (*free)(void *made);
} makers[] = {
	{"endpoint", make_endpoint, free_endpoint},
	{"agent", make_agent, free_agent},
	{"discover", make_discover, free_discover},
	{"TURN client", make_turn_client, free_turn_client},
	{"base at a TURN server", make_turn_base, free_turn_base},
	{"lifetime of a mapping", make_lifetime, free_lifetime},
	{"search through NATs", make_punch, free_punch},
	{"endpoint on sockets", make_endpoint_driver, free_endpoint_driver},
	{"phone on sockets", make_phone_driver, free_phone_driver},
	{"relay map on sockets", make_relaymap_driver, free_relaymap_driver},
	{"network check on sockets", make_netcheck_run, free_netcheck_run},
	{"lifetime on sockets", make_lifetime_run, free_lifetime_run},
	{"port mapping", make_portmap, free_portmap},
};

static const struct maker *maker; // of the scenario

static void make_one(void)
{
	assert_int_equal(uv_loop_init(&loop), 0);
	scarce_begin();
	void *made = maker->make();
	bool failed = scarce_end();
	assert_true(made != NULL || failed);
	if (made)
		maker->free(made);
	uv_run(&loop, UV_RUN_DEFAULT);
	assert_int_equal(uv_loop_close(&loop), 0);
}

static void test_all_or_nothing(void **state)
{
	(void)state;
	for (maker = makers; maker < makers + sizeof(makers) / sizeof(makers[0]); maker++) {
		print_message("%s\n", maker->name);
		scarce_each(make_one, 1);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_all_or_nothing, open_nobody, close_nobody),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
