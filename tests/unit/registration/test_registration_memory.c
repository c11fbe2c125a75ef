// SPDX-License-Identifier: BSD-3-Clause
// The registration core without memory: it is made or not, and after that it serves clients without
// any. A lease then only lacks its mark.
//
// wrap: malloc wrap: calloc wrap: realloc wrap: reallocarray wrap: strdup wrap: strndup
// wrap: aligned_alloc wrap: posix_memalign wrap: open_memstream
#include "controlplane/registration/private.h"
#include "tests/unit/fixtures/registration_desk.h"
#include "tests/unit/fixtures/scarce_memory.h"

static void make_core(void)
{
	struct desk *desk = desk_open("");
	const struct registration_output output = {
		.context = desk, .install = desk_on_install, .send = desk_on_send};
	scarce_begin();
	struct registration_core *core =
		registration_core_create(desk->config, &desk->key, &output);
	assert_int_equal(core == NULL, scarce_end());
	registration_core_free(core);
	desk_close(desk);
}

static void test_a_core_is_made_or_not(void **state)
{
	(void)state;
	scarce_each(make_core, 4);
}

// Two clients register, one calls the other, and they leave; also with other settings.
static void serve(void)
{
	const struct api_native_delivered delivered = {.devices = 1};
	const struct api_handles_installed handles = {.generation = {5, 5}, .index = {1000, 1001}};
	struct desk *desk = desk_open("");
	struct desk_client caller = desk_client(1), callee = desk_client(2);
	struct native_invite invite;
	scarce_begin();
	assert_int_equal(desk_register(desk, &caller, 300), 0);
	assert_int_equal(desk_answer(desk, 0), 1);
	desk->flags = API_NATIVE_PUNT_HERE;
	desk_build_open(desk, &caller, &callee, "hello");
	assert_int_equal(desk_punt(desk, &caller), 0);
	const struct api_native_deliver *deliver = (const void *)desk_last(desk)->payload;
	assert_int_equal(native_invite_parse(desk_last(desk)->payload + sizeof(*deliver),
				 deliver->length, &invite),
		0);
	uint8_t ticket[NATIVE_TICKET_SIZE];
	memcpy(ticket, invite.ticket, sizeof(ticket));
	assert_int_equal(desk_answer_with(desk, 0, &delivered, sizeof(delivered)), 0);
	desk_build_accept(desk, &callee, ticket, true, "welcome");
	assert_int_equal(desk_punt(desk, &callee), 0);
	assert_int_equal(desk_answer_with(desk, 0, &handles, sizeof(handles)), 2);
	registration_core_reconfigure(desk->core, desk->config, desk->now_ms, desk->wall_s);
	desk_wait(desk, 3600 * 1000);
	for (unsigned second = 0; second < 30; second++)
		desk_wait(desk, 1000);
	assert_int_equal(desk->core->marks.set.count, 0);
	(void)scarce_end();
	assert_int_equal(desk_in_flight(desk), 0);
	desk_close(desk);
}

static void test_serving_needs_no_memory(void **state)
{
	(void)state;
	const unsigned before = scarcity.count;
	scarce_each(serve, 0);
	assert_int_equal(scarcity.count - before, 1); // the mark
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_core_is_made_or_not),
		cmocka_unit_test(test_serving_needs_no_memory),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
