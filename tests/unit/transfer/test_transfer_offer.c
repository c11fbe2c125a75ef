// SPDX-License-Identifier: BSD-3-Clause
// What relaycall shows and uses of a peer's words: names that stay in their folder, and nothing
// that commands a terminal, reads backwards, or is no text to a JSON reader.
#include "endpoint/transfer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>
#include <errno.h>

enum { HEADER = 10 };

static void assert_name(const char *sent, const char *want)
{
	uint8_t bytes[ENDPOINT_OFFER_SIZE];
	struct endpoint_offer offer = {.kind = ENDPOINT_OFFER_FILE, .size = 7}, back;
	snprintf(offer.name, sizeof(offer.name), "%s", sent);
	assert_true(endpoint_offer_parse(bytes, endpoint_offer_build(bytes, &offer), &back));
	assert_string_equal(back.name, want);
	assert_int_equal(back.size, 7);
}

static void names_stay_in_their_folder(void **state)
{
	(void)state;
	assert_name("report.pdf", "report.pdf");
	assert_name("../../etc/passwd", "___.._etc_passwd");
	assert_name("/etc/passwd", "_etc_passwd");
	assert_name("..\\x", "___x");
	assert_name(".", "_");
	assert_name("..", "__");
	assert_name(".bashrc", "_bashrc");
	assert_name("", "file");
	assert_name("a\nb\tc\x7f", "a?b?c?");
}

static void assert_shown(const char *sent, const char *want)
{
	char text[64];
	snprintf(text, sizeof(text), "%s", sent);
	endpoint_printable(text, true);
	assert_string_equal(text, want);
}

static void text_commands_no_terminal(void **state)
{
	(void)state;
	assert_shown("two\n\tlines", "two\n\tlines");
	assert_shown("\x1b[2Jx\r\a", "?[2Jx??");
	// C1 controls, as UTF-8 and as one byte.
	assert_shown("\xc2\x9b"
		     "2J",
		"??2J");
	assert_shown("\x9b"
		     "2J",
		"?2J");
	// What turns the direction of reading: "fdp.exe" shown as "exe.pdf".
	assert_shown("\xe2\x80\xae"
		     "fdp.exe",
		"???fdp.exe");
	assert_shown("\xe2\x80\xadz", "???z");
	assert_shown("over\rwritten", "over?written");
	// Letters of all lengths stay.
	assert_shown(
		"\xc3\xa9 \xe4\xbd\xa0 \xf0\x9f\x8e\xb5", "\xc3\xa9 \xe4\xbd\xa0 \xf0\x9f\x8e\xb5");
	// No UTF-8: broken off, too long for what it says, halves of UTF-16, above Unicode.
	assert_shown("a\xe4\xbd", "a??");
	assert_shown("\xc0\xaf", "??");
	assert_shown("\xe0\x80\xaf", "???");
	assert_shown("\xc0\x8a", "??"); // a newline, in two bytes
	assert_shown("\xed\xa0\x80", "???");
	assert_shown("\xf4\x90\x80\x80", "????");
	assert_shown("\xff\xfe", "??");
}

static void what_is_invisible_stays_so(void **state)
{
	(void)state;
	static const char *const directed[] = {"\xd7\x90\xe2\x80\x8f!\xe2\x80\x8e",
		"\xe2\x80\xaa+1 555\xe2\x80\xac", "a\xe2\x81\xa6z\xe2\x81\xa9"};
	for (size_t i = 0; i < sizeof(directed) / sizeof(directed[0]); i++)
		assert_shown(directed[i], directed[i]);
	assert_shown("one\r\n\r\ntwo\r", "one\n\ntwo");
	assert_name("\xe2\x80\x8eIMG.jpg", "IMG.jpg");
	assert_name("\xe2\x80\x8e.profile", "_profile");
	assert_name("\xe2\x80\xaegpj.exe", "???gpj.exe");
}

static void others_are_no_offers(void **state)
{
	(void)state;
	uint8_t bytes[ENDPOINT_OFFER_SIZE + 1] = {1, ENDPOINT_OFFER_TEXT};
	struct endpoint_offer offer;
	assert_true(endpoint_offer_parse(bytes, HEADER, &offer));
	assert_false(endpoint_offer_parse(bytes, HEADER - 1, &offer));
	memset(bytes + HEADER, 'a', ENDPOINT_OFFER_NAME_MAX + 1);
	assert_true(endpoint_offer_parse(bytes, sizeof(bytes) - 1, &offer));
	assert_false(endpoint_offer_parse(bytes, sizeof(bytes), &offer));
	bytes[HEADER + 3] = 0;
	assert_false(endpoint_offer_parse(bytes, sizeof(bytes) - 1, &offer));
	bytes[7] = 1; // 65,536 bytes of text, and one more
	assert_true(endpoint_offer_parse(bytes, HEADER, &offer));
	bytes[9] = 1;
	assert_false(endpoint_offer_parse(bytes, HEADER, &offer));
	bytes[1] = ENDPOINT_OFFER_FILE;
	assert_true(endpoint_offer_parse(bytes, HEADER, &offer));
	bytes[0] = 2;
	assert_false(endpoint_offer_parse(bytes, HEADER, &offer));
}

static void texts_by_address(void **state)
{
	(void)state;
	uint8_t message[ENDPOINT_MESSAGE_MAX + 1] = {1, ENDPOINT_OFFER_TEXT, [9] = 5};
	char text[ENDPOINT_TEXT_MAX + 1];
	memcpy(message + HEADER, "hello", 5);
	assert_int_equal(endpoint_read_text(message, HEADER + 5, text), 5);
	assert_string_equal(text, "hello");
	assert_int_equal(endpoint_read_text(message, HEADER + 4, text), -EBADMSG);
	assert_int_equal(endpoint_read_text(message, HEADER + 6, text), -EBADMSG);
	assert_int_equal(endpoint_read_text(message, 3, text), -EBADMSG);
	message[1] = ENDPOINT_OFFER_FILE;
	assert_int_equal(endpoint_read_text(message, HEADER + 5, text), -EBADMSG);
	message[1] = ENDPOINT_OFFER_TEXT;
	message[8] = ENDPOINT_TEXT_MAX >> 8;
	message[9] = ENDPOINT_TEXT_MAX & 0xff;
	assert_int_equal(
		endpoint_read_text(message, ENDPOINT_MESSAGE_MAX, text), ENDPOINT_TEXT_MAX);
	message[9]++;
	assert_int_equal(endpoint_read_text(message, sizeof(message), text), -EBADMSG);
}

// A text of every length, in a message of every length.
static void only_whole_texts_count(void **state)
{
	(void)state;
	uint8_t message[ENDPOINT_MESSAGE_MAX + 1];
	char text[ENDPOINT_TEXT_MAX + 1];
	memset(message, 'a', sizeof(message));
	for (size_t length = 0; length <= ENDPOINT_TEXT_MAX; length++) {
		const struct endpoint_offer offer = {.kind = ENDPOINT_OFFER_TEXT, .size = length};
		assert_int_equal(endpoint_offer_build(message, &offer), HEADER);
		for (size_t size = 0; size <= sizeof(message); size++) {
			int want = size == HEADER + length ? (int)length : -EBADMSG;
			int result = endpoint_read_text(message, size, text);
			if (result != want)
				fail_msg("%zu bytes with a text of %zu: %d", size, length, result);
		}
		assert_int_equal(strlen(text), length);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(names_stay_in_their_folder),
		cmocka_unit_test(text_commands_no_terminal),
		cmocka_unit_test(what_is_invisible_stays_so),
		cmocka_unit_test(others_are_no_offers),
		cmocka_unit_test(texts_by_address),
		cmocka_unit_test(only_whole_texts_count),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
