// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as a file of users. Held: a refusal has a cause, a file without its last line has a
// warning, and no input hides a good user that follows it.
//
// topic: config
#include "lib/config/user_file.h"
#include "tests/fuzz/demand.h"

#include <stdlib.h>
#include <string.h>

#define NAME "a name that no input has"

static void parse_with_good_user(const uint8_t *data, size_t size)
{
	static const char tail[] = "\n" NAME ",000102030405060708090a0b0c0d0e0f\nend\n";
	char *text = malloc(size + sizeof(tail)), trouble[USER_FILE_TROUBLE_SIZE];
	struct user_table table;
	uint8_t key[USER_KEY_SIZE];

	DEMAND(text != NULL);
	memcpy(text, data, size);
	memcpy(text + size, tail, sizeof(tail));
	const size_t length = size + strlen(tail);
	// A file in UTF-16 begins with 0xfe or 0xff, and the tail would not fit it.
	if ((uint8_t)text[0] < 0xfe && memmem(data, size, NAME, strlen(NAME)) == NULL) {
		DEMAND(user_file_parse(text, length, &table, trouble) == 0 && table.is_whole);
		DEMAND(user_table_find(&table, NAME, strlen(NAME), key) && key[15] == 15);
		user_table_clear(&table);
	}
	free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char trouble[USER_FILE_TROUBLE_SIZE];
	struct user_table table;
	const int result = user_file_parse((const char *)data, size, &table, trouble);

	DEMAND((result == 0) == (table.count > 0 || table.is_whole) && table.count < table.size);
	DEMAND(trouble[0] != 0 || (result == 0 && table.is_whole));
	user_table_clear(&table);
	parse_with_good_user(data, size);
	return 0;
}
