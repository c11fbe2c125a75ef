// SPDX-License-Identifier: BSD-3-Clause
// A slow reader loses the oldest relayed datagrams, and no answer.
#include "front/queue.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/fixtures/cost.h"

static unsigned add(struct queue *queue, char what, uint32_t length, bool data, uint64_t now)
{
	unsigned dropped;
	uint8_t *at = queue_add(queue, length, data, now, &dropped);
	assert_non_null(at);
	memset(at, what, length);
	return dropped;
}

static void expect(struct queue *queue, const char *text)
{
	uint8_t out[64];
	assert_int_equal(queue_take(queue, out, sizeof(out)), strlen(text));
	assert_memory_equal(out, text, strlen(text));
	assert_int_equal(queue->bytes, 0);
	assert_null(queue->last);
}

static void test_order(void **state)
{
	(void)state;
	struct queue queue = {0};
	uint8_t out[4];
	add(&queue, 'a', 3, true, 0);
	add(&queue, 'b', 3, false, 0);
	assert_int_equal(queue_take(&queue, out, 4), 4);
	assert_memory_equal(out, "aaab", 4);
	// The socket took two of them: the others are first again.
	assert_true(queue_return(&queue, out + 2, 2));
	add(&queue, 'c', 1, true, 0);
	expect(&queue, "abbbc");
}

static void test_age(void **state)
{
	(void)state;
	struct queue queue = {0};
	add(&queue, 'a', 1, true, 1000);
	add(&queue, 'b', 1, false, 1000);
	add(&queue, 'c', 1, true, 1100);
	assert_int_equal(add(&queue, 'd', 1, true, 1999), 0);
	// The first drop shows that the link is too slow, so the shorter age holds.
	assert_int_equal(add(&queue, 'e', 1, true, 2000), 2);
	assert_int_equal(queue_expire(&queue, 2248), 0);
	assert_int_equal(queue_expire(&queue, 2249), 1);
	assert_int_equal(add(&queue, 'f', 1, true, 9999), 1);
	expect(&queue, "bf");
	// The link has caught up.
	add(&queue, 'g', 1, true, 10000);
	assert_int_equal(queue_expire(&queue, 10999), 0);
	expect(&queue, "g");
}

static void test_size(void **state)
{
	(void)state;
	struct queue queue = {0};
	unsigned dropped = 0;
	add(&queue, 'a', 100, false, 0);
	for (unsigned i = 0; i < 5000; i++)
		dropped += add(&queue, 'd', 1000, true, 0);
	assert_int_equal(dropped, 5000 - (QUEUE_MAX - 100) / 1000);
	assert_true(queue.bytes <= QUEUE_MAX);
	uint8_t first[100];
	assert_int_equal(queue_take(&queue, first, sizeof(first)), sizeof(first));
	assert_int_equal(first[99], 'a');
	// One of which a part was sent stays whole, or the stream would be torn.
	assert_int_equal(queue_take(&queue, first, 1), 1);
	while (queue.bytes > 999)
		add(&queue, 'x', 0, true, QUEUE_BURST_MS);
	assert_int_equal(queue.bytes, 999);
	queue_clear(&queue);
	assert_null(queue.first);
}

static void test_size_of_all(void **state)
{
	(void)state;
	enum { FULL = QUEUE_THREAD_MAX / QUEUE_MAX, PIECE = QUEUE_SHARE / 2 };
	struct queue queues[FULL + 2] = {0}, *last = &queues[FULL + 1];
	size_t bytes = 0;
	for (struct queue *queue = queues; queue <= last; queue++) {
		for (unsigned i = 0; i < QUEUE_MAX / PIECE; i++)
			add(queue, 'd', PIECE, true, 0);
		assert_true(queue->bytes >= QUEUE_SHARE);
		bytes += queue->bytes;
	}
	assert_true(bytes <= QUEUE_THREAD_MAX + 2 * QUEUE_SHARE);
	for (struct queue *queue = queues; queue <= last; queue++)
		queue_clear(queue);
	for (unsigned i = 0; i < QUEUE_MAX / PIECE; i++)
		assert_int_equal(add(last, 'd', PIECE, true, 0), 0);
	queue_clear(last);
}

static void test_answers_have_an_end(void **state)
{
	(void)state;
	struct queue queue = {0};
	unsigned dropped, count = 0;
	while (queue_add(&queue, 1024, false, 0, &dropped))
		count++;
	assert_int_equal(count, QUEUE_ANSWERS_MAX / 1024);
	queue_clear(&queue);
}

static struct queue unread;

static void add_answer(void)
{
	unsigned dropped;
	queue_add(&unread, 32, false, 0, &dropped);
}

static void add_answers(unsigned count)
{
	while (unread.bytes < 32 * count)
		add_answer();
}

static void test_unread_answers_are_not_searched_again(void **state)
{
	(void)state;
	cost_is_flat(add_answers, add_answer, 8000);
	queue_clear(&unread);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_order),
		cmocka_unit_test(test_age),
		cmocka_unit_test(test_size),
		cmocka_unit_test(test_size_of_all),
		cmocka_unit_test(test_answers_have_an_end),
		cmocka_unit_test(test_unread_answers_are_not_searched_again),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
