// SPDX-License-Identifier: BSD-3-Clause
// The control plane's side of a site's tokens, with this test in the place of relay-services.
#include "controlplane/tokens/issuing.h"
#include "controlplane/tokens/site_tokens.h"

#include <errno.h>
#include <setjmp.h>
#include <sodium.h>
#include <stdarg.h>
#include <string.h>
#include <uv.h>

#include <cmocka.h>

enum { MANY = 300, PENDING = 1 };

static uv_loop_t loop;
static struct tokens *tokens;
static struct control_token_keys keys; // the last that were sent
static uint32_t sent[MANY];
static unsigned sent_count;
static const uint8_t nonce[NATIVE_TOKEN_NONCE_SIZE];

static bool take(void *context, const void *message, size_t size)
{
	(void)context;
	if (size == sizeof(keys))
		memcpy(&keys, message, size);
	sent[sent_count++] = ((const struct control_token_change *)message)->id;
	return true;
}

static void done(void *context, int result)
{
	assert_int_equal(*(int *)context, PENDING);
	*(int *)context = result;
}

static void answer(unsigned at, int result)
{
	tokens_site_take_answer(
		tokens, &(struct control_token_changed){.id = sent[at], .result = result});
}

static void give_keys(bool is_current)
{
	keys.is_current = is_current;
	tokens_site_take_keys(tokens, &keys);
}

static int spend(uint32_t key_id, int *result)
{
	*result = PENDING;
	return tokens_spend(tokens, key_id, nonce, done, result);
}

// Lets the control plane make the first key of an empty site.
static int begin(void **state)
{
	(void)state;
	keys = (struct control_token_keys){0};
	uv_loop_init(&loop);
	assert_int_equal(tokens_open_site(&loop, "/nonexistent", 1000, &tokens), 0);
	tokens_site_link(tokens, take, NULL);
	sent_count = 0;
	give_keys(true);
	assert_int_equal(keys.keys.count, 1);
	keys.keys.version++;
	give_keys(true);
	answer(0, 0);
	sent_count = 0;
	return 0;
}

static int end(void **state)
{
	(void)state;
	tokens_close(tokens);
	uv_run(&loop, UV_RUN_DEFAULT);
	return uv_loop_close(&loop);
}

static void test_answers_in_any_order(void **state)
{
	int results[MANY];
	(void)state;
	for (unsigned i = 0; i < MANY; i++)
		assert_int_equal(spend(keys.keys.keys[0].id, &results[i]), 0);
	assert_in_range(sent_count, 1, MANY / 2);
	for (unsigned i = 1; i < MANY; i++) {
		answer(i, i % 2 ? -EALREADY : 0);
		answer(i, 0);
	}
	assert_int_equal(results[0], PENDING);
	answer(0, -EIO);
	for (unsigned i = 0; i < MANY; i++)
		assert_int_equal(results[i], i == 0 ? -EAGAIN : i % 2 ? -EALREADY : 0);
}

static void test_link_ends(void **state)
{
	const uint32_t id = keys.keys.keys[0].id;
	uint8_t key[TOKEN_KEY_SIZE];
	int results[MANY];
	(void)state;
	for (unsigned i = 0; i < MANY; i++)
		assert_int_equal(spend(id, &results[i]), 0);
	answer(5, 0);
	tokens_site_link(tokens, NULL, NULL);
	for (unsigned i = 0; i < MANY; i++)
		assert_int_equal(results[i], i == 5 ? 0 : -EAGAIN);
	assert_int_equal(spend(id, &results[0]), -EAGAIN);
	// Allocations that were bought go on, also if the next relay-services does not reach Ceph.
	tokens_site_link(tokens, take, NULL);
	tokens_site_take_keys(tokens, &(struct control_token_keys){0});
	assert_int_equal(tokens_key(tokens, id, nonce, true, key), 0);
}

// Another machine may have made the key, and a client throws away a token that is called bad.
static void test_unknown_key(void **state)
{
	const uint32_t id = keys.keys.keys[0].id + 1;
	uint8_t key[TOKEN_KEY_SIZE];
	int result;
	(void)state;
	assert_int_equal(spend(id, &result), -EBADMSG);
	assert_false(tokens_known(tokens, id, true));
	give_keys(false);
	assert_int_equal(spend(id, &result), -EAGAIN);
	assert_true(tokens_known(tokens, id, true));
	assert_int_equal(tokens_key(tokens, id, nonce, true, key), -EAGAIN);
}

static void test_rotations(void **state)
{
	struct tokens_key_info known[TOKEN_STORE_KEYS_MAX];
	int result = PENDING;
	(void)state;
	for (unsigned i = 0; i < TOKEN_STORE_KEYS_MAX + 2; i++, result = PENDING) {
		assert_int_equal(tokens_rotate(tokens, done, &result), 0);
		keys.keys.version++;
		give_keys(true);
		answer(i, 0);
		assert_int_equal(result, 0);
	}
	assert_int_equal(tokens_keys(tokens, known), TOKEN_STORE_KEYS_MAX);
	for (unsigned i = 0; i < TOKEN_STORE_KEYS_MAX; i++)
		assert_int_equal(known[i].state, i < 6    ? TOKEN_KEY_RETIRED
						 : i == 6 ? TOKEN_KEY_ACCEPTING
							  : TOKEN_KEY_ISSUING);
	assert_int_equal(tokens_rotate(tokens, done, &result), 0);
	answer(sent_count - 1, -ESTALE); // another machine was faster
	assert_int_equal(result, -EBUSY);
}

#define TEST(name) cmocka_unit_test_setup_teardown(test_##name, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(answers_in_any_order), TEST(link_ends), TEST(unknown_key), TEST(rotations)};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
