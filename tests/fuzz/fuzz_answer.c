// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as the table that a control plane sends to relayctl. If they are taken, it holds that
// text and JSON are UTF-8 without a control character but the line end, that the JSON can be read
// again, and that the fields, written anew, are printed the same.
//
// topic: relayctl
#include "controlplane/admin/table_writer.h"
#include "controlplane/relayctl/answer.h"

#include <stdlib.h>
#include <string.h>

static void require(bool condition)
{
	if (!condition)
		abort();
}

static void require_harmless(const char *text)
{
	json_t *is_utf8 = json_string(text);

	require(is_utf8 != NULL);
	json_decref(is_utf8);
	for (const uint8_t *c = (const uint8_t *)text; *c != 0; c++)
		require((*c >= 0x20 || *c == '\n') && *c != 0x7f && !(*c == 0xc2 && c[1] < 0xa0));
}

static bool read_answer(const uint8_t *data, size_t size, struct relayctl_answer *answer)
{
	relayctl_answer_begin(answer);
	return relayctl_answer_parse(data, size, &answer->table) == 0 &&
	       relayctl_answer_end(answer) == 0;
}

// Returns the text and then the JSON, from the heap.
static char *print_both(const struct relayctl_answer *answer)
{
	char *printed = NULL;
	size_t size = 0;
	FILE *out = open_memstream(&printed, &size);
	json_t *value = relayctl_answer_json(answer);
	char *json = json_dumps(value, JSON_INDENT(2));

	require(out != NULL && json != NULL);
	json_t *again = json_loads(json, 0, NULL);
	require(json_equal(value, again));
	relayctl_answer_print(answer, out);
	fputs(json, out);
	require(fclose(out) == 0 && strlen(printed) == size);
	json_decref(value);
	json_decref(again);
	free(json);
	return printed;
}

static void send_part(void *file, const struct admin_table_part *part)
{
	require(fwrite(part, sizeof(*part), 1, file) == 1);
}

static void require_same_when_written(const struct relayctl_answer *answer, const char *printed)
{
	struct admin_table_writer writer;
	struct relayctl_answer again;
	char *bytes = NULL;
	size_t size = 0;
	FILE *file = open_memstream(&bytes, &size);

	require(file != NULL);
	admin_table_writer_begin(&writer, send_part, file);
	for (size_t i = 0; i < answer->count; i++)
		writer.table.put(&writer.table, &answer->fields[i]);
	admin_table_writer_flush(&writer);
	require(fclose(file) == 0 && read_answer((const uint8_t *)bytes, size, &again));
	char *printed_again = print_both(&again);
	require(strcmp(printed, printed_again) == 0);
	free(printed_again);
	relayctl_answer_free(&again);
	free(bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct relayctl_answer answer;

	if (read_answer(data, size, &answer)) {
		char *printed = print_both(&answer);
		require_harmless(printed);
		require_same_when_written(&answer, printed);
		free(printed);
	}
	relayctl_answer_free(&answer);
	return 0;
}
