// SPDX-License-Identifier: BSD-3-Clause
// A service that only its own table describes: relayctl finds its verbs, its status line and its
// counter by the admin socket, in text, and only privileged users get what is theirs. Services with
// messages of their own are found by type.
// wrap: uv_now

#include "controlplane/admin/service_verbs.h"
#include "controlplane/admin/status.h"
#include "tests/unit/fixtures/admin_bench.h"

// ---- a service that counts greetings ----

struct hello {
	uint64_t greetings;
};

static void greet(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	struct hello *hello = self;

	hello->greetings++;
	admin_reply_line(reply, "greeting", "hello, %s", request->words.argument);
	admin_reply_end(reply, 0);
}

static void forget(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	struct hello *hello = self;

	(void)request;
	hello->greetings = 0;
	admin_reply_end(reply, 0);
}

static void tally(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	struct hello *hello = self;

	(void)request;
	admin_table_record(admin_reply_table(reply), NULL, NULL, NULL);
	admin_table_count(admin_reply_table(reply), "n", NULL, hello->greetings);
	admin_reply_end(reply, 0);
}

static void versions(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	struct admin_versions item = {.controlplane = "hello"};

	(void)self;
	(void)request;
	admin_reply_item(reply, &item, sizeof(item));
	admin_reply_end(reply, 0);
}

static void lines(const void *self, struct admin_reply *reply)
{
	const struct hello *hello = self;

	admin_reply_line(reply, "greetings", "%u", (unsigned)hello->greetings);
}

static const struct service_verb hello_verbs[] = {
	{.type = ADMIN_VERSIONS, .run = versions},
	{.name = "greet", .help = "says hello to WORD", .run = greet},
	{.name = "forget", .help = "counts anew", .privileged = true, .run = forget},
	{.name = "tally", .is_table = true, .privileged = true, .run = tally},
	{0},
};

static const struct service silent_service = {.name = "silent"};
static const struct service hello_service = {.name = "hello", .verbs = hello_verbs, .lines = lines};
static struct hello hello;
static const struct service_place places[] = {{&silent_service, NULL}, {&hello_service, &hello}};

static bool stranger; // who asks

static void run(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	struct admin_request asked = *request;

	(void)context;
	asked.privileged = request->privileged && !stranger;
	service_verbs_run(places, sizeof(places) / sizeof(places[0]), &asked, reply);
}

static int serve(void **state)
{
	static const struct admin_provider services = {.run = run};

	(void)state;
	hello = (struct hello){0};
	stranger = false;
	if (uv_loop_init(&loop) < 0)
		return -1;
	return admin_server_open(&loop, path, &services, &server);
}

// ---- what relayctl gets ----

// The lines of an answer; its result is returned: 0 or a negative errno.
static int ask_lines(uint32_t type, const struct admin_words *words, struct admin_line *out,
	unsigned room, unsigned *count)
{
	static uint8_t data[API_DATAGRAM_MAX];
	int fd = client_open();
	int result = 1;

	*count = 0;
	// Longer than what client_send has room for.
	struct {
		struct api_header header;
		struct admin_words words;
	} request = {.header = {.id = 7, .type = type, .length = words ? sizeof(*words) : 0}};
	if (words != NULL)
		request.words = *words;
	assert_true(
		send(fd, &request, sizeof(request.header) + (words != NULL ? sizeof(*words) : 0),
			MSG_NOSIGNAL) > 0);
	while (result > 0) {
		ssize_t n = client_receive(fd, data, sizeof(data));
		const uint8_t *position = data;
		struct api_frame frame = {0};
		assert_true(n > 0);
		while (api_frame_next(&position, data + n, &frame) == 1) {
			result = frame.header.length;
			if (result <= 0)
				break;
			assert_int_equal(result, sizeof(*out));
			assert_true(*count < room);
			memcpy(&out[(*count)++], frame.payload, sizeof(*out));
		}
	}
	close(fd);
	return result;
}

static void test_verbs_are_listed_with_what_they_do(void **state)
{
	struct admin_line out[4];
	unsigned count;

	(void)state;
	assert_int_equal(ask_lines(ADMIN_SERVICE_VERBS, NULL, out, 4, &count), 0);
	assert_int_equal(count, 2);
	assert_string_equal(out[0].service, "hello");
	assert_string_equal(out[0].name, "greet");
	assert_string_equal(out[0].text, "says hello to WORD");
	assert_string_equal(out[1].name, "forget");
}

static void test_verb_gets_its_words_and_answers_in_lines(void **state)
{
	const struct admin_words words = {"hello", "greet", "alice and bob"};
	struct admin_line out[4];
	unsigned count;

	(void)state;
	assert_int_equal(ask_lines(ADMIN_SERVICE_RUN, &words, out, 4, &count), 0);
	assert_int_equal(count, 1);
	assert_string_equal(out[0].service, "hello");
	assert_string_equal(out[0].name, "greeting");
	assert_string_equal(out[0].text, "hello, alice and bob");
	assert_int_equal(ask_lines(ADMIN_SERVICE_LINES, NULL, out, 4, &count), 0);
	assert_int_equal(count, 1);
	assert_string_equal(out[0].name, "greetings");
	assert_string_equal(out[0].text, "1");
}

static void test_strangers_may_not_run_a_privileged_verb(void **state)
{
	const struct admin_words words = {"hello", "forget", ""};
	struct admin_line out[4];
	unsigned count;

	(void)state;
	hello.greetings = 3;
	stranger = true;
	assert_int_equal(ask_lines(ADMIN_SERVICE_RUN, &words, out, 4, &count), -EPERM);
	assert_int_equal(hello.greetings, 3);
	stranger = false;
	assert_int_equal(ask_lines(ADMIN_SERVICE_RUN, &words, out, 4, &count), 0);
	assert_int_equal(hello.greetings, 0);
}

static void test_table_is_for_its_own_request_and_its_own_users(void **state)
{
	static const uint8_t fields[sizeof(struct admin_table_part)] = {
		ADMIN_FIELD_RECORD, 0, ADMIN_FIELD_COUNT | ADMIN_FIELD_NAMED, 0xac, 0x02, 0, 'n'};
	const struct admin_words table = {"hello", "tally", ""}, line = {"hello", "greet", ""};
	struct admin_line out[4]; // as large as a part
	unsigned count;

	(void)state;
	hello.greetings = 300;
	assert_int_equal(ask_lines(ADMIN_SERVICE_TABLE, &table, out, 4, &count), 0);
	assert_int_equal(count, 1);
	assert_memory_equal(out, fields, sizeof(fields));
	assert_int_equal(ask_lines(ADMIN_SERVICE_RUN, &table, out, 4, &count), -ENOENT);
	assert_int_equal(ask_lines(ADMIN_SERVICE_TABLE, &line, out, 4, &count), -ENOENT);
	stranger = true;
	assert_int_equal(ask_lines(ADMIN_SERVICE_TABLE, &table, out, 4, &count), -EPERM);
	assert_int_equal(count, 0);
}

static void test_unknown_verb_is_refused(void **state)
{
	const struct admin_words unknown[] = {
		{"hello", "goodbye", ""}, {"silent", "greet", ""}, {"", "", ""}};
	struct admin_line out[4];
	unsigned count;

	(void)state;
	for (size_t i = 0; i < 3; i++)
		assert_int_equal(
			ask_lines(ADMIN_SERVICE_RUN, &unknown[i], out, 4, &count), -ENOENT);
}

static void test_verbs_with_a_message_of_their_own_are_found_by_type(void **state)
{
	struct admin_versions item;
	int fd = client_open();

	(void)state;
	assert_int_equal(
		client_ask(fd, ADMIN_VERSIONS, NULL, 0, (uint8_t *)&item).length, sizeof(item));
	assert_string_equal(item.controlplane, "hello");
	assert_int_equal(client_ask(fd, ADMIN_PORTS, NULL, 0, NULL).length, -EOPNOTSUPP);
	close(fd);
}

int main(void)
{
#define SERVED(test) cmocka_unit_test_setup_teardown(test, serve, stop)
	const struct CMUnitTest tests[] = {
		SERVED(test_verbs_are_listed_with_what_they_do),
		SERVED(test_verb_gets_its_words_and_answers_in_lines),
		SERVED(test_strangers_may_not_run_a_privileged_verb),
		SERVED(test_table_is_for_its_own_request_and_its_own_users),
		SERVED(test_unknown_verb_is_refused),
		SERVED(test_verbs_with_a_message_of_their_own_are_found_by_type),
	};

	return cmocka_run_group_tests(tests, make_folder, remove_folder);
}
