// SPDX-License-Identifier: BSD-3-Clause
// store: the room that letters and files take, as relay-services tells it. store check reads them
// itself, with the lowest priority, because relay-services has clients to serve.
#include "controlplane/relayctl/json.h"
#include "controlplane/relayctl/print.h"
#include "controlplane/relayctl/relayctl.h"
#include "services/store/check.h"
#include "lib/config/config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

// Of ioprio_set(2), for which libc has no function.
enum { IOPRIO_WHO_PROCESS = 1, IOPRIO_IDLE = 3 << 13 };

static void step_back(void)
{
	setpriority(PRIO_PROCESS, 0, 19);
	syscall(SYS_ioprio_set, IOPRIO_WHO_PROCESS, 0, IOPRIO_IDLE);
}

static void tell(void *context, const char *text)
{
	json_t *troubles = context;

	if (troubles)
		json_array_append_new(troubles, json_string(text));
	else
		fprintf(stderr, "%s\n", text);
}

static int print_json(const char *folder, const struct store_checked *checked, json_t *troubles)
{
	const struct {
		const char *name;
		uint64_t value;
	} numbers[] = {{"letters", checked->letters}, {"damaged_letters", checked->damaged_letters},
		{"lost_letters", checked->lost_letters}, {"chunks", checked->chunks},
		{"damaged_chunks", checked->damaged_chunks}, {"bundles", checked->bundles},
		{"items", checked->items}, {"damaged_prekeys", checked->damaged_prekeys},
		{"bytes", checked->bytes}};
	json_t *object = json_object();

	json_object_set_new(object, "folder", json_string(folder));
	for (size_t i = 0; i < sizeof(numbers) / sizeof(*numbers); i++)
		json_object_set_new(
			object, numbers[i].name, json_integer((json_int_t)numbers[i].value));
	json_object_set_new(object, "troubles", troubles);
	return relayctl_json_answer(object);
}

static void print(const char *folder, const struct store_checked *checked)
{
	char bytes[RELAYCTL_TEXT_SIZE];

	printf("%s: %s read\n", folder, relayctl_text_bytes(checked->bytes, bytes));
	printf("  letters    %" PRIu64 " intact, %" PRIu64 " damaged, %" PRIu64
	       " that their recipients cannot retrieve\n",
		checked->letters - checked->lost_letters, checked->damaged_letters,
		checked->lost_letters);
	printf("  files      %" PRIu64 " chunks intact, %" PRIu64 " damaged\n", checked->chunks,
		checked->damaged_chunks);
	printf("  prekeys    %" PRIu64 " bundles and %" PRIu64 " items intact, %" PRIu64
	       " damaged\n",
		checked->bundles, checked->items, checked->damaged_prekeys);
}

int relayctl_store_check(const struct relayctl_options *options)
{
	const char *file = options->file ? options->file : RELAYCTL_CONFIG_FILE;
	char error[STORE_ERROR_SIZE], folder[CONFIG_STORE_FOLDER_SIZE];
	struct store_checked checked;
	struct config *config;

	static_assert((int)CONFIG_ERROR_SIZE <= (int)STORE_ERROR_SIZE, "one for both");
	int result = config_load(file, &config, error);
	if (result != 0)
		return relayctl_complain("%s", error);
	config_store_folder(config, folder);
	config_free(config);
	step_back();
	json_t *troubles = options->json ? json_array() : NULL;
	result = store_check(folder, tell, troubles, &checked, error);
	if (result != 0 && result != -EBADMSG) {
		json_decref(troubles);
		return relayctl_complain("%s", error);
	}
	if (!options->json)
		print(folder, &checked);
	else if (print_json(folder, &checked, troubles) != RELAYCTL_OK)
		return RELAYCTL_FAILED;
	return result == 0 ? RELAYCTL_OK : RELAYCTL_FAILED;
}
