// SPDX-License-Identifier: BSD-3-Clause
// Tokens without memory: each allocation of memory fails once, LMDB's too. A token that was not
// spent buys later, keys can be changed later, and nothing needs a restart.
//
// wrap: malloc wrap: calloc wrap: realloc wrap: reallocarray wrap: strdup wrap: strndup
// wrap: aligned_alloc wrap: posix_memalign wrap: open_memstream
// wrap: mdb_txn_begin wrap: mdb_txn_commit wrap: mdb_put wrap: mdb_del wrap: mdb_drop
// wrap: mdb_cursor_open wrap: mdb_env_create wrap: mdb_env_open
#include "tests/unit/fixtures/scarce_memory.h"
#include "tests/unit/fixtures/token_purse.h"

#include "controlplane/tokens/issuing.h"

#include <lmdb.h>

SCARCE(int, mdb_txn_begin, (MDB_env * env, MDB_txn *parent, unsigned flags, MDB_txn **out),
	(env, parent, flags, out), ENOMEM)
SCARCE(int, mdb_put, (MDB_txn * txn, MDB_dbi dbi, MDB_val *key, MDB_val *data, unsigned flags),
	(txn, dbi, key, data, flags), ENOMEM)
SCARCE(int, mdb_del, (MDB_txn * txn, MDB_dbi dbi, MDB_val *key, MDB_val *data),
	(txn, dbi, key, data), ENOMEM)
SCARCE(int, mdb_drop, (MDB_txn * txn, MDB_dbi dbi, int remove_it), (txn, dbi, remove_it), ENOMEM)
SCARCE(int, mdb_cursor_open, (MDB_txn * txn, MDB_dbi dbi, MDB_cursor **out), (txn, dbi, out),
	ENOMEM)
SCARCE(int, mdb_env_create, (MDB_env * *out), (out), ENOMEM)
SCARCE(int, mdb_env_open, (MDB_env * env, const char *path, unsigned flags, mdb_mode_t mode),
	(env, path, flags, mode), ENOMEM)

int __real_mdb_txn_commit(MDB_txn *txn);
int __wrap_mdb_txn_commit(MDB_txn *txn);

// It frees the transaction in any case.
int __wrap_mdb_txn_commit(MDB_txn *txn)
{
	if (!scarce_fails())
		return __real_mdb_txn_commit(txn);
	mdb_txn_abort(txn);
	return ENOMEM;
}

static void on_issued(void *context, int result, const struct token_answer *answer)
{
	assert_int_equal(result == 0, answer != NULL);
	purse_done(context, result);
}

static int issue(struct purse *purse)
{
	struct purse_outcome outcome = {0};
	struct token_request request = {.count = 1};
	uint8_t wide[64] = {7};
	crypto_core_ristretto255_from_hash(request.blinded[0].bytes, wide);
	int rc = tokens_issue(purse->tokens, &request, on_issued, &outcome);
	if (rc == 0)
		purse_wait(purse, &outcome);
	return rc != 0 ? rc : outcome.result;
}

static void trade(struct purse *purse)
{
	struct purse_token early = purse_token(purse), late = purse_token(purse);
	int bought = purse_buy(purse, &early, "this");
	issue(purse);
	purse_rotate(purse);
	scarce_end();
	if (bought != 0)
		assert_int_equal(purse_buy(purse, &early, "that"), 0);
	assert_int_equal(purse_buy(purse, &early, "something else"), -EALREADY);
	assert_int_equal(purse_buy(purse, &late, "this"), 0);
	assert_int_equal(issue(purse), 0);
	uint32_t before = token_ring_issuing(purse->tokens->ring)->id;
	assert_int_equal(purse_rotate(purse), 0);
	assert_int_not_equal(token_ring_issuing(purse->tokens->ring)->id, before);
	assert_int_equal(purse_retire(purse, before), 0);
	assert_null(tokens_trouble(purse->tokens));
}

static void live(void)
{
	char error[TOKENS_ERROR_SIZE] = "";
	struct purse purse;
	purse_open(&purse, 1000);
	purse_shut(&purse);
	assert_int_equal(uv_loop_init(&purse.loop), 0);
	scarce_begin();
	if (tokens_open(&purse.loop, purse.state, 1000, &purse.tokens, error) == 0) {
		trade(&purse);
	} else {
		assert_true(scarce_end());
		assert_string_not_equal(error, "");
		assert_int_equal(uv_loop_close(&purse.loop), 0);
		purse.tokens = NULL;
	}
	purse_close(&purse);
}

static void test_tokens_are_spent_after_a_failure(void **state)
{
	(void)state;
	scarce_each(live, 20);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_tokens_are_spent_after_a_failure),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
