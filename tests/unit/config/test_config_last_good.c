// SPDX-License-Identifier: BSD-3-Clause
// The last good settings: which start uses the copy, which reads the file, and what the copy holds.
#include "lib/config/difference.h"
#include "lib/config/last_good.h"
#include "lib/config/schema.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/unit/fixtures/released.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define GOOD(workers, secret)                                                                      \
	"# secret = former-secret\n[ Turn ]\nauth = rest static\nsecret = " secret "\n"            \
	"user = alice:her-password\ntenant = acme secret=tenant-secret\n"                          \
	"[dataplane]\nport = socket\nworkers = " #workers "\n[address]\nlisten = 192.0.2.1"
#define MISTAKE GOOD(9, "ninth-secret") "\nqouta = 5\n"

static char folder[32], file[64], path[64], error[CONFIG_ERROR_SIZE];
static struct last_good copy;
static struct config *config;

static void write_file(const char *text)
{
	FILE *out = fopen(file, "we");
	assert_non_null(out);
	fputs(text, out);
	fclose(out);
	chmod(file, 0600);
}

static bool copy_holds(const char *part)
{
	char *text;
	assert_int_equal(config_read_file(path, &text, error), 0);
	const bool found = strstr(text, part) != NULL;
	free(text);
	return found;
}

static void crash(void)
{
	if (copy.path != NULL && copy.fd >= 0)
		close(copy.fd);
	last_good_discard(&copy);
	copy = (struct last_good){.without_turn = copy.without_turn};
	config_free(config);
	config = NULL;
}

// Ends the daemon as a crash would, and loads the next one's settings. Returns their number of
// workers, or a negative errno.
static int start(void)
{
	crash();
	copy.path = path;
	const int rc = last_good_start(&copy, file, &config, error);
	return rc < 0 ? rc : (int)config->dataplane.workers;
}

static void serve(const char *text)
{
	write_file(text);
	assert_true(start() > 0);
	last_good_commit(&copy);
}

static void load(const char *text)
{
	struct config *next;
	write_file(text);
	assert_int_equal(last_good_load(&copy, file, &next, error), 0);
	config_free(next);
}

static int set_up(void **state)
{
	(void)state;
	strcpy(folder, "/tmp/last-good.XXXXXX");
	copy = (struct last_good){0};
	if (mkdtemp(folder) == NULL)
		return -1;
	snprintf(file, sizeof(file), "%s/file", folder);
	snprintf(path, sizeof(path), "%s/copy", folder);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	crash();
	unlink(file);
	unlink(path);
	return rmdir(folder);
}

static void a_crash_ignores_the_file_and_an_orderly_end_does_not(void **state)
{
	(void)state;
	serve(GOOD(2, "first-secret"));
	write_file(GOOD(3, "first-secret"));
	assert_int_equal(start(), 2);
	write_file(MISTAKE);
	assert_int_equal(start(), 2);
	last_good_remove(&copy);
	assert_int_equal(start(), -EINVAL);
	assert_int_equal(access(path, F_OK), -1);
}

static void only_an_applied_reload_replaces_the_copy(void **state)
{
	(void)state;
	serve(GOOD(2, "a-first-and-longer-secret"));
	load(GOOD(3, "second-secret"));
	last_good_discard(&copy);
	assert_int_equal(start(), 2);
	load(GOOD(4, "third-secret"));
	write_file(MISTAKE);
	last_good_commit(&copy);
	assert_int_equal(start(), 4);
	assert_true(copy_holds("third-secret"));
	assert_false(copy_holds("longer-secret") || copy_holds("former-secret"));
}

static void a_failed_start_gives_way_only_to_a_valid_file(void **state)
{
	(void)state;
	serve(GOOD(2, "first-secret"));
	write_file(MISTAKE);
	assert_int_equal(start(), 2);
	last_good_fail(&copy, file);
	assert_int_equal(start(), 2);
	write_file(GOOD(3, "first-secret"));
	last_good_fail(&copy, file);
	assert_int_equal(start(), 3);
}

static void a_cut_or_exposed_copy_is_ignored(void **state)
{
	(void)state;
	struct stat st;
	serve(GOOD(2, "first-secret"));
	assert_int_equal(stat(path, &st), 0);
	assert_int_equal(truncate(path, st.st_size - 2), 0);
	serve(GOOD(3, "first-secret"));
	assert_false(copy.restored);
	assert_int_equal(chmod(path, 0640), 0);
	serve(GOOD(4, "second-secret"));
	assert_false(copy.restored || copy_holds("second-secret"));
	assert_int_equal(copy.error, -EPERM);
}

static void the_dataplane_keeps_its_keys_and_no_credential(void **state)
{
	(void)state;
	struct config *whole;
	copy.without_turn = true;
	serve(GOOD(2, "first-secret") "\n[front]\n  Key_Password = the-password-of-a-key");
	assert_false(copy_holds("secret") || copy_holds("password"));
	assert_int_equal(start(), 2);
	assert_true(copy.restored);
	assert_int_equal(config_load(file, &whole, error), 0);
	for (unsigned key = 0; key < config_keys(); key++)
		if (config_key_restart(key) & CONFIG_RESTART_DATAPLANE) {
			assert_string_not_equal(config_key_section(key), "turn");
			assert_false(config_key_differs(key, whole, config));
		}
	config_free(whole);
}

static bool memory_holds(const struct config_key *row, const char *text)
{
	const void *items =
		row->on_heap ? *(void *const *)config_part_in(config, row->value) : config;
	const size_t size =
		row->on_heap ? config_list_length(row, config) * row->item_size : sizeof(*config);

	return memmem(items, size, text, strlen(text)) != nullptr;
}

static void the_dataplane_keeps_no_value_of_a_secret_key(void **)
{
	static const char *const forms[] = {"", "name:", "name secret="};
	unsigned marked = 0;
	char text[256];

	copy.without_turn = true;
	for (unsigned key = 0; key < config_keys(); key++) {
		const struct config_key *row = config_key_row(key);
		if (!row->secret)
			continue;
		for (unsigned form = 0; form == 0 || start() < 0; form++) {
			assert_true(form < 3); // else the key needs a new form
			snprintf(text, sizeof(text),
				"[dataplane]\nport = socket\n[address]\nlisten = 192.0.2.1\n"
				"[turn]\nauth = rest static\nuser = bob:builder\nsecret = other\n"
				"[%s]\n%s = %srecognisable-value\n",
				config_key_section(key), row->name, forms[form]);
			write_file(text);
		}
		last_good_commit(&copy);
		assert_false(copy_holds("recognisable"));
		assert_true(memory_holds(row, "recognisable"));
		config_forget_secrets(config);
		assert_false(memory_holds(row, "recognisable"));
		last_good_remove(&copy);
		marked++;
	}
	assert_true(marked >= 4);
}

static void old_line_ends_survive(void **state)
{
	(void)state;
	serve("[dataplane]\rport = socket\rworkers = 2\r[address]\rlisten = 192.0.2.1\r"
	      "[turn]\rauth = open");
	write_file(MISTAKE);
	assert_int_equal(start(), 2);
}

static void start_from_released(const char *sample)
{
	crash();
	released_copy(sample, path);
	chmod(path, 0600);
	write_file(MISTAKE);
	assert_int_equal(start(), 3);
	assert_true(copy.restored);
	last_good_commit(&copy);
	assert_int_equal(copy_holds("tenant-secret"), !copy.without_turn);
}

// A daemon may crash after an upgrade has replaced its program.
static void the_copies_of_releases_are_used(void **)
{
	static const char *const names[] = {
		"relay-controlplane.last-good", "relay-dataplane.last-good"};
	char sample[256];

	for (unsigned i = 0; i < 2; i++) {
		unlink(path);
		copy.without_turn = i == 1;
		serve(GOOD(3, "third-secret"));
		if (released_wants(names[i], sample))
			released_copy(path, sample);
		released_each(names[i], start_from_released);
	}
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_crash_ignores_the_file_and_an_orderly_end_does_not),
		TEST(only_an_applied_reload_replaces_the_copy),
		TEST(a_failed_start_gives_way_only_to_a_valid_file),
		TEST(a_cut_or_exposed_copy_is_ignored),
		TEST(the_dataplane_keeps_its_keys_and_no_credential),
		TEST(the_dataplane_keeps_no_value_of_a_secret_key),
		TEST(old_line_ends_survive),
		TEST(the_copies_of_releases_are_used),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
