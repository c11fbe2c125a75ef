// SPDX-License-Identifier: BSD-3-Clause
// Which of three protocols' mappings counts, what is told of it, NATs behind the router, and
// networks that were seen before. The protocols are only what this file says that they have found.
//
// wrap: gateway_towards
// wrap: asking_begin
// wrap: asking_end
// wrap: asking_doubt
#include "endpoint/portmap/gateway.h"
#include "endpoint/portmap/private.h"
#include "endpoint/core/transport.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <cmocka.h>

enum { TOLD_MAX = 32 };

static const struct endpoint_transport home = {4, {192, 168, 1, 1}, 0},
				       cafe = {4, {10, 0, 0, 1}, 0};
static const struct endpoint_transport outside = {4, {198, 100, 7, 9}, 40000};
static const struct endpoint_transport elsewhere = {4, {198, 100, 7, 10}, 40000};
static const struct endpoint_transport inner = {4, {100, 64, 0, 9}, 40000};

static struct {
	uv_loop_t loop;
	struct portmap *portmap;
	struct asking asking;
	unsigned begun, ended, doubted;
	struct endpoint_transport router; // family 0: none
	enum portmap_event_type told[TOLD_MAX];
	struct portmap_status status; // of the last event
	unsigned told_count;
} w;

int __wrap_gateway_towards(const struct endpoint_transport *destination,
	struct endpoint_transport *router, struct endpoint_transport *own);
int __wrap_asking_begin(struct asking **out, struct portmap *portmap, uv_loop_t *loop,
	const struct endpoint_transport *router, const struct endpoint_transport *own,
	uint32_t lifetime_s);
void __wrap_asking_end(
	struct asking *asking, bool give_back, void (*ended)(void *context), void *context);
void __wrap_asking_doubt(struct asking *asking);

void __wrap_asking_doubt(struct asking *asking)
{
	assert_ptr_equal(asking, &w.asking);
	w.doubted++;
}

int __wrap_gateway_towards(const struct endpoint_transport *destination,
	struct endpoint_transport *router, struct endpoint_transport *own)
{
	(void)destination;
	*router = *own = w.router;
	own->address[3] = 7;
	return w.router.family != 0 ? 0 : -ENETUNREACH;
}

int __wrap_asking_begin(struct asking **out, struct portmap *portmap, uv_loop_t *loop,
	const struct endpoint_transport *router, const struct endpoint_transport *own,
	uint32_t lifetime_s)
{
	(void)portmap, (void)loop, (void)lifetime_s;
	assert_memory_equal(router->address, w.router.address, 4);
	assert_int_equal(own->port, 40000);
	w.begun++;
	*out = &w.asking;
	return 0;
}

void __wrap_asking_end(
	struct asking *asking, bool give_back, void (*ended)(void *context), void *context)
{
	assert_ptr_equal(asking, &w.asking);
	assert_int_equal(give_back, ended != NULL); // what is left behind cannot be given back
	w.ended++;
	if (ended != NULL)
		ended(context);
}

static void on_told(
	void *context, enum portmap_event_type type, const struct portmap_status *status)
{
	(void)context;
	assert_true(w.told_count < TOLD_MAX);
	w.told[w.told_count++] = type;
	w.status = *status;
}

static int begin(void **state)
{
	const struct portmap_config config = {.port = 40000};

	(void)state;
	memset(&w, 0, sizeof(w));
	w.router = home;
	uv_loop_init(&w.loop);
	return portmap_create(&w.portmap, &w.loop, &config, on_told, NULL);
}

static int end(void **state)
{
	(void)state;
	portmap_close(w.portmap, NULL, NULL);
	uv_run(&w.loop, UV_RUN_DEFAULT);
	return uv_loop_close(&w.loop);
}

static void found(enum portmap_protocol protocol, enum portmap_answer answer,
	const struct endpoint_transport *external)
{
	portmap_found(w.portmap, protocol, answer, "because", external);
}

// That these were told since the last time: a word for each.
static void assert_told(const char *words)
{
	static const char letters[] = {
		[PORTMAP_MAPPED] = 'm', [PORTMAP_LOST] = 'l', [PORTMAP_SETTLED] = 's'};
	char told[TOLD_MAX + 1] = "";

	uv_run(&w.loop, UV_RUN_DEFAULT);
	for (unsigned i = 0; i < w.told_count; i++)
		told[i] = letters[w.told[i]];
	w.told_count = 0;
	assert_string_equal(told, words);
}

static void the_first_one_counts(void **state)
{
	(void)state;
	assert_true(portmap_expected(w.portmap));
	assert_true(portmap_wants(w.portmap, PORTMAP_UPNP));
	found(PORTMAP_NATPMP, PORTMAP_GRANTED, &outside);
	assert_int_equal(w.told_count, 0); // from the loop only
	assert_told("m");
	assert_int_equal(w.status.external.port, 40000);
	assert_int_equal(w.status.protocol, PORTMAP_NATPMP);
	assert_false(portmap_expected(w.portmap));
	assert_false(portmap_wants(w.portmap, PORTMAP_UPNP));
	assert_true(portmap_wants(w.portmap, PORTMAP_NATPMP)); // to be renewed
	assert_true(portmap_wants(w.portmap, PORTMAP_PCP));
	found(PORTMAP_PCP, PORTMAP_SILENT, NULL);
	found(PORTMAP_UPNP, PORTMAP_SPOKEN, NULL);
	assert_told("s");
}

static void a_better_one_takes_over_at_the_same_address_only(void **state)
{
	(void)state;
	found(PORTMAP_UPNP, PORTMAP_GRANTED, &outside);
	assert_told("m");
	found(PORTMAP_PCP, PORTMAP_GRANTED, &elsewhere);
	assert_told("");
	found(PORTMAP_NATPMP, PORTMAP_GRANTED, &outside);
	assert_told("s"); // the same place: no news
	portmap_status(w.portmap, &w.status);
	assert_int_equal(w.status.protocol, PORTMAP_NATPMP);
	assert_true(transport_same(&w.status.external, &outside));
}

// What another protocol says of the router changes nothing for the mapping that counts.
static void the_one_that_counts_is_judged(void **state)
{
	(void)state;
	found(PORTMAP_PCP, PORTMAP_GRANTED, &outside);
	found(PORTMAP_NATPMP, PORTMAP_SPOKEN, &inner);
	assert_told("m");
	found(PORTMAP_PCP, PORTMAP_DENIED, NULL);
	assert_told("l");
	assert_true(w.status.double_nat);
}

static void when_it_is_lost_another_one_counts(void **state)
{
	(void)state;
	found(PORTMAP_PCP, PORTMAP_GRANTED, &outside);
	assert_told("m");
	found(PORTMAP_PCP, PORTMAP_DENIED, NULL);
	assert_told("l");
	assert_true(portmap_wants(w.portmap, PORTMAP_UPNP));
	found(PORTMAP_UPNP, PORTMAP_GRANTED, &elsewhere);
	assert_told("m");
	struct endpoint_transport moved = elsewhere;
	moved.port = 50000;
	found(PORTMAP_UPNP, PORTMAP_GRANTED, &moved);
	assert_told("m");
	assert_int_equal(w.status.external.port, 50000);
}

static void behind_another_nat_it_is_none(void **state)
{
	(void)state;
	const struct endpoint_transport own = {4, {192, 168, 1, 7}, 1}, six = {6, {0x20}, 1};
	found(PORTMAP_PCP, PORTMAP_GRANTED, &inner);
	assert_told("");
	portmap_status(w.portmap, &w.status);
	assert_true(w.status.double_nat);
	found(PORTMAP_PCP, PORTMAP_GRANTED, &outside);
	assert_told("m");
	portmap_observed(w.portmap, &elsewhere);
	assert_told("l");
	assert_true(w.status.double_nat);
	assert_int_equal(w.doubted, 0);
	portmap_observed(w.portmap, &outside);
	assert_told("m");
	portmap_observed(w.portmap, &elsewhere); // it was right before: what has changed?
	assert_int_equal(w.doubted, 1);
	assert_told("l");
	found(PORTMAP_PCP, PORTMAP_GRANTED, &elsewhere);
	assert_told("m");
	// These see nothing of the NAT.
	portmap_observed(w.portmap, &own);
	portmap_observed(w.portmap, &inner);
	portmap_observed(w.portmap, &six);
	assert_told("");
}

static void settle_with_nothing(void)
{
	for (unsigned i = 0; i < PORTMAP_PROTOCOLS; i++)
		found((enum portmap_protocol)i, PORTMAP_SILENT, NULL);
}

static void move_to(const struct endpoint_transport *router)
{
	w.router = *router;
	portmap_network_changed(w.portmap);
}

static void nobody_waits_twice_on_one_network(void **state)
{
	(void)state;
	settle_with_nothing();
	assert_told("s");
	move_to(&cafe);
	assert_true(portmap_expected(w.portmap));
	found(PORTMAP_PCP, PORTMAP_GRANTED, &outside);
	assert_told("m");
	move_to(&home);
	assert_false(portmap_expected(w.portmap)); // and is asked all the same
	assert_told("l");
	assert_int_equal(w.begun, 3);
	found(PORTMAP_PCP, PORTMAP_GRANTED, &outside);
	assert_told("m");
	move_to(&cafe);
	move_to(&home);
	assert_true(portmap_expected(w.portmap)); // it has given one since
}

static void only_another_router_is_news(void **state)
{
	(void)state;
	found(PORTMAP_PCP, PORTMAP_GRANTED, &outside);
	move_to(&home);
	assert_int_equal(w.begun, 1);
	assert_told("m");
	move_to(&(struct endpoint_transport){0});
	assert_int_equal(w.ended, 1);
	assert_told("ls");
	assert_int_equal(w.status.router.family, 0);
	assert_false(portmap_expected(w.portmap));
	move_to(&home);
	assert_int_equal(w.begun, 2);
	assert_told("");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(the_first_one_counts, begin, end),
		cmocka_unit_test_setup_teardown(
			a_better_one_takes_over_at_the_same_address_only, begin, end),
		cmocka_unit_test_setup_teardown(the_one_that_counts_is_judged, begin, end),
		cmocka_unit_test_setup_teardown(when_it_is_lost_another_one_counts, begin, end),
		cmocka_unit_test_setup_teardown(behind_another_nat_it_is_none, begin, end),
		cmocka_unit_test_setup_teardown(nobody_waits_twice_on_one_network, begin, end),
		cmocka_unit_test_setup_teardown(only_another_router_is_news, begin, end),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
