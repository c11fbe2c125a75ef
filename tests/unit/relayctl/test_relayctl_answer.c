// SPDX-License-Identifier: BSD-3-Clause
// The fields of a service, written, parsed and printed: what people and scripts get, what is
// refused, and what may not reach a terminal.
#include "controlplane/admin/table_writer.h"
#include "controlplane/mesh/tables.h"
#include "controlplane/relayctl/answer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static struct admin_table_writer writer;
static struct admin_table *const table = &writer.table;
static uint8_t wire[1 << 18];
static size_t wire_size;
static char text[4096], json[4096];

static void send_part(void *context, const struct admin_table_part *part)
{
	(void)context;
	assert_true(wire_size + sizeof(*part) <= sizeof(wire));
	memcpy(wire + wire_size, part, sizeof(*part));
	wire_size += sizeof(*part);
}

static int begin(void **state)
{
	(void)state;
	wire_size = 0;
	admin_table_writer_begin(&writer, send_part, NULL);
	return 0;
}

// Reads bytes into `text` and `json`. Returns 0 or -EBADMSG.
static int read_bytes(const void *bytes, size_t size)
{
	struct relayctl_answer answer;

	relayctl_answer_begin(&answer);
	int rc = relayctl_answer_parse(bytes, size, &answer.table);
	if (rc == 0)
		rc = relayctl_answer_end(&answer);
	memset(text, 0, sizeof(text));
	memset(json, 0, sizeof(json));
	if (rc == 0) {
		FILE *out = fmemopen(text, sizeof(text) - 1, "w");
		relayctl_answer_print(&answer, out);
		fclose(out);
		json_t *value = relayctl_answer_json(&answer);
		json_dumpb(value, json, sizeof(json) - 1, JSON_COMPACT);
		json_decref(value);
	}
	relayctl_answer_free(&answer);
	return rc;
}

// Reads what has been written, and begins the next answer.
static int read_written(void)
{
	admin_table_writer_flush(&writer);
	int rc = read_bytes(wire, wire_size);
	begin(NULL);
	return rc;
}

static void test_a_record_has_a_line_for_each_label(void **state)
{
	(void)state;
	admin_table_record(table, NULL, NULL, "nothing");
	admin_table_flag(table, "open", "open", true);
	admin_table_count(table, "a.b.most", "most", INT64_MAX);
	admin_table_duration(table, "a.up_ms", "up", 93784000);
	admin_table_text(table, "only_scripts", NULL, "x");
	admin_table_put(table, ADMIN_FIELD_BYTES, NULL, "only people", " a day", 1200);
	assert_int_equal(read_written(), 0);
	assert_string_equal(text, "open         yes\n"
				  "most         9,223,372,036,854,775,807\n"
				  "up           1 d 2 h\n"
				  "only people  1.2 kB a day\n");
	assert_string_equal(json, "{\"open\":true,\"a\":{\"b\":{\"most\":9223372036854775807},"
				  "\"up_ms\":93784000},\"only_scripts\":\"x\"}");
}

static void test_several_tables_stand_under_their_keys(void **state)
{
	(void)state;
	admin_table_map(table, "doors", "Doors", NULL);
	admin_table_row(table, "front");
	admin_table_text(table, NULL, "DOOR", "front");
	admin_table_count(table, "knocks", "KNOCKS", 1234);
	admin_table_row(table, "back");
	admin_table_text(table, NULL, "DOOR", "back");
	admin_table_count(table, "knocks", "KNOCKS", 5);
	admin_table_list(table, "dogs", "Dogs", NULL);
	admin_table_list(table, "guests", "Guests", "Guests: none");
	assert_int_equal(read_written(), 0);
	assert_string_equal(
		text, "Doors\nDOOR   KNOCKS\nfront   1,234\nback        5\n\nGuests: none\n");
	assert_string_equal(json,
		"{\"doors\":{\"front\":{\"knocks\":1234},\"back\":{\"knocks\":5}},"
		"\"dogs\":[],\"guests\":[]}");
}

static void test_no_string_steers_the_terminal(void **state)
{
	// ESC, a line end, DEL, CSI in UTF-8 and alone, ESC in too many bytes, a surrogate, a cut
	// end.
	const char *evil = "\x1b\n\x7f|\xc2\x9b|\x9b|\xc0\x9b|\xed\xa0\x80|\xc3\xbc|\xe2\x82";
#define CLEANED "\?\?\?|\?\?|\?|\?\?|\?\?\?|\xc3\xbc|\?\?"

	(void)state;
	admin_table_record(table, evil, evil, NULL);
	admin_table_text(table, evil, evil, "%s", evil);
	admin_table_list(table, "empty", NULL, evil);
	assert_int_equal(read_written(), 0);
	assert_string_equal(text, CLEANED "\n" CLEANED "  " CLEANED "\n\n" CLEANED "\n");
	assert_string_equal(
		json, "{\"" CLEANED "\":{\"" CLEANED "\":\"" CLEANED "\"},\"empty\":[]}");
}

static void test_long_text_is_cut(void **state)
{
	char label[1000] = {0};

	(void)state;
	memset(label, 'x', sizeof(label) - 1);
	admin_table_record(table, NULL, NULL, NULL);
	admin_table_text(table, NULL, label, "%s", label);
	assert_int_equal(read_written(), 0);
	assert_int_equal(strlen(text), 2 * (ADMIN_FIELD_TEXT_SIZE - 1) + strlen("  \n"));
}

static void test_fields_that_make_no_table_are_refused(void **state)
{
	// Letters stand for kinds: record, list, row, and a value. `L` is a list with a key.
	static const char *const orders[] = {"v", "-", "r-v", "lv", "l-v-", "l-v-vv", "l-vv-v-",
		"ll", "Ll", "lL", "l-vvvvvvvvvvvvvvvvv"};

	(void)state;
	for (size_t i = 0; i < sizeof(orders) / sizeof(orders[0]); i++) {
		for (const char *c = orders[i]; *c != 0; c++)
			if (*c == 'r')
				admin_table_record(table, NULL, NULL, NULL);
			else if (*c == '-')
				admin_table_row(table, NULL);
			else if (*c == 'v')
				admin_table_count(table, "key", "LABEL", 1);
			else
				admin_table_list(table, *c == 'L' ? "key" : NULL, NULL, NULL);
		if (read_written() != -EBADMSG)
			fail_msg("%s was taken", orders[i]);
	}
}

static void test_bytes_that_are_no_fields_are_refused(void **state)
{
#define READ(bytes) read_bytes(bytes, sizeof(bytes) - 1)
	(void)state;
	assert_int_equal(READ("\x01\0\0\0"), 0);
	assert_int_equal(READ("\x01\0\0\x01"), -EBADMSG);   // something behind the end
	assert_int_equal(READ("\x01\0\x0c\0\0"), -EBADMSG); // an unknown kind
	assert_int_equal(READ("\x80\0\0\0"), -EBADMSG);
	assert_int_equal(READ("\x01text"), -EBADMSG);
	assert_int_equal(READ("\x81\0key\0"), -EBADMSG);
	assert_int_equal(READ("\x01\0\x08\x80"), -EBADMSG);
	assert_int_equal(READ("\x01\0\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01\0"), 0);
	assert_int_equal(READ("\x01\0\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\x02\0"), -EBADMSG);
}

// The queue of a connection is bounded, so the size of a row decides how many relays can be listed.
static void test_a_row_of_peers_is_no_larger_than_its_struct(void **state)
{
	enum { PEERS = 1000 };
	const struct admin_peer peer = {.name = "relay-west-12",
		.region = "eu-west",
		.kind = ADMIN_PEER_PROVEN,
		.way = ADMIN_WAY_DIRECT,
		.state = 3,
		.round_trip_us = 25000,
		.pings = 100000,
		.lost = 100,
		.since_ms = 86400000,
		.sent_packets = 1000000,
		.sent_bytes = 1000000000,
		.received_packets = 1000000,
		.received_bytes = 1000000000};

	(void)state;
	mesh_table_peers(table);
	for (unsigned i = 0; i < PEERS; i++)
		mesh_table_peer(table, &peer);
	admin_table_writer_flush(&writer);
	assert_in_range(wire_size / sizeof(struct admin_table_part) *
				(sizeof(struct api_header) + sizeof(struct admin_table_part)),
		1, PEERS * (sizeof(struct api_header) + sizeof(peer)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_a_record_has_a_line_for_each_label, begin),
		cmocka_unit_test_setup(test_several_tables_stand_under_their_keys, begin),
		cmocka_unit_test_setup(test_no_string_steers_the_terminal, begin),
		cmocka_unit_test_setup(test_long_text_is_cut, begin),
		cmocka_unit_test_setup(test_fields_that_make_no_table_are_refused, begin),
		cmocka_unit_test_setup(test_bytes_that_are_no_fields_are_refused, begin),
		cmocka_unit_test_setup(test_a_row_of_peers_is_no_larger_than_its_struct, begin),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
