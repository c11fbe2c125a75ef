// SPDX-License-Identifier: BSD-3-Clause
// Any text as a configuration that is replaced. Held: what is written of it says what its good
// lines say, and nothing is refused of a text that the parser takes. The record of an import
// survives being written and read, and cutting it out changes no setting.
//
// topic: relayctl
#include "controlplane/relayctl/setup/import_record.h"
#include "lib/config/difference.h"
#include "lib/config/draft.h"
#include "tests/fuzz/demand.h"

#include <errno.h>

static void refused(void *context, const struct draft_line *line, const char *why)
{
	DEMAND(line->text != NULL && why[0] != 0);
	++*(unsigned *)context;
}

static void write_and_compare(const struct draft *draft, const struct config *sifted)
{
	char *text = NULL, error[CONFIG_ERROR_SIZE];
	struct config *written = NULL;
	size_t length;
	unsigned line;
	FILE *out = open_memstream(&text, &length);

	DEMAND(out != NULL);
	draft_write(&(struct draft){0}, draft, out);
	fclose(out);
	DEMAND(config_parse_incomplete(text, &written, &line, error) == 0);
	for (unsigned key = 0; key < config_keys(); key++)
		DEMAND(!config_key_differs(key, sifted, written));
	config_free(written);
	free(text);
}

static void take_record(struct draft *draft)
{
	struct draft record = {0}, written = {0}, again = {0};
	char *text = NULL;
	size_t length;
	FILE *out = open_memstream(&text, &length);

	DEMAND(out != NULL);
	import_record_take(&record, draft);
	import_record_write(&record, out);
	fclose(out);
	draft_read(&written, text);
	import_record_take(&again, &written);
	DEMAND(again.count == record.count &&
		(written.count == 0 || written.lines[0].comment[0] == 0));
	for (size_t i = 0; i < record.count; i++)
		DEMAND(import_record_agree(
			&record, &again, record.lines[i].section, record.lines[i].key));
	draft_free(&record);
	draft_free(&written);
	draft_free(&again);
	free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = strndup((const char *)data, size), error[CONFIG_ERROR_SIZE];
	struct config *whole = NULL, *sifted = NULL;
	struct draft draft = {0};
	unsigned line, mistakes = 0;

	DEMAND(text != NULL);
	const bool good = config_parse_incomplete(text, &whole, &line, error) == 0;
	draft_read(&draft, text);
	take_record(&draft);
	const int result = draft_vacate_invalid(&draft, refused, &mistakes, &sifted, error);
	DEMAND((result == 0 || result == -E2BIG) && (!good || mistakes == 0));
	if (result == 0)
		write_and_compare(&draft, good ? whole : sifted);
	config_free(whole);
	config_free(sifted);
	draft_free(&draft);
	free(text);
	return 0;
}
