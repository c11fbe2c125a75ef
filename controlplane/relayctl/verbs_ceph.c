// SPDX-License-Identifier: BSD-3-Clause
// store move and store join: bring this machine's store into Ceph, or this machine into a site.
#include "controlplane/relayctl/backup_names.h"
#include "controlplane/relayctl/json.h"
#include "controlplane/relayctl/relayctl.h"
#include "services/store/chain.h"
#include "services/store/move.h"
#include "controlplane/tokens/store.h"
#include "lib/file/file.h"
#include "lib/wire/names.h"
#include "lib/log/advice.h"

#include <sodium.h>

#include <errno.h>
#include <grp.h>
#include <inttypes.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

struct site {
	struct config *config;
	char folder[CONFIG_STORE_FOLDER_SIZE], error[STORE_ERROR_SIZE];
	struct store_config store;
	struct token_store *tokens; // NULL: there is none
	struct token_store_key keys[TOKEN_STORE_KEYS_MAX];
	int key_count;
};

static int open_site(struct site *site, const struct relayctl_options *options)
{
	const char *file = options->file ? options->file : RELAYCTL_CONFIG_FILE;
	char path[PATH_MAX];
	uint8_t secret[32];
	size_t size = 0;

	if (config_load(file, &site->config, site->error) != 0)
		return relayctl_complain("%s", site->error);
	const struct config *config = site->config;
	if (!config->store.rados.pool[0])
		return relayctl_complain(
			"%s names no Ceph pool: set [store] rados = CONF POOL, then "
			"run %s",
			file, ADVICE_RESTART("relay-controlplane"));
	snprintf(path, sizeof(path), "%s/node.key", config->node.state);
	const int result = file_read(path, secret, sizeof(secret), &size);
	if (result != 0 || size != sizeof(secret))
		return relayctl_complain(
			"cannot read the relay's key %s: %s; run this as root, on a "
			"machine that has the site's key",
			path, strerror(result ? -result : EBADMSG));
	config_store_folder(config, site->folder);
	site->store = (struct store_config){.folder = site->folder,
		.rados_conf = config->store.rados.conf,
		.rados_pool = config->store.rados.pool,
		.epoch_seconds = config->registration.epoch};
	names_secret(site->store.lasting_secret, secret);
	sodium_memzero(secret, sizeof(secret));
	return RELAYCTL_OK;
}

static void close_site(struct site *site)
{
	token_store_close(site->tokens);
	config_free(site->config);
	sodium_memzero(site, sizeof(*site));
}

// Acts as the folder's owner, who can put links into it. New files then have the right owner, too.
static int become_owner(const struct site *site)
{
	struct stat folder;
	const int result = backup_names_make_folder(site->config, &folder);

	if (result != 0)
		return relayctl_complain(
			"cannot make %s ([store] folder): %s", site->folder, strerror(-result));
	if (geteuid() != 0 || folder.st_uid == 0)
		return RELAYCTL_OK;
	const struct passwd *owner = getpwuid(folder.st_uid);
	const gid_t group = owner ? owner->pw_gid : folder.st_gid;
	if ((owner ? initgroups(owner->pw_name, group) : setgroups(0, NULL)) != 0 ||
		setegid(group) != 0 || seteuid(folder.st_uid) != 0)
		return relayctl_complain(
			"cannot act as the owner of %s: %s", site->folder, strerror(errno));
	return RELAYCTL_OK;
}

// ---- move ----

struct taking {
	store_take_token take;
	void *taker;
	uint32_t key_id;
};

static int take_spent(
	void *context, const uint8_t tag[static TOKEN_STORE_TAG_SIZE], const void *value)
{
	const struct taking *taking = context;
	return taking->take(taking->taker, taking->key_id, tag, value);
}

static int each_spent(void *context, store_take_token take, void *taker)
{
	const struct site *site = context;
	int result = 0;

	for (int i = 0; i < site->key_count && result == 0; i++)
		result = token_store_each(site->tokens, site->keys[i].slot, take_spent,
			&(struct taking){take, taker, site->keys[i].id});
	return result;
}

static int open_tokens(struct site *site, struct store_tokens *out)
{
	const struct config *config = site->config;

	*out = (struct store_tokens){.each = each_spent, .context = site};
	if (!token_store_exists(config->node.state))
		return RELAYCTL_OK;
	const int result = token_store_open(
		config->node.state, config->tokens.spent, &site->tokens, site->error);
	if (result == -EBUSY)
		return relayctl_complain(
			"relay-controlplane still records spent tokens on this machine's disk: run "
			"%s, then repeat this command",
			ADVICE_RESTART("relay-controlplane"));
	if (result != 0)
		return relayctl_complain("%s", site->error);
	site->key_count = token_store_keys(site->tokens, site->keys);
	if (site->key_count < 0)
		return relayctl_complain(
			"cannot read the keys of tokens: %s", strerror(-site->key_count));
	for (int i = 0; i < site->key_count; i++) {
		const struct token_store_key *key = &site->keys[i];
		struct site_token_key *copy = &out->keys.keys[out->keys.count++];
		*copy = (struct site_token_key){.id = key->id,
			.state = key->state,
			.created_s = key->created_s,
			.issued = key->issued};
		memcpy(copy->secret, key->secret, sizeof(copy->secret));
	}
	return RELAYCTL_OK;
}

static int tell_moved(const struct site *site, const struct store_moved *moved, bool json)
{
	const struct {
		const char *name, *what;
		uint64_t count;
	} rows[] = {{"letters", "letters", moved->letters},
		{"chunks", "chunks of files", moved->chunks},
		{"bundles", "bundles of prekeys", moved->prekeys},
		{"records", "records of names and push tokens", moved->records},
		{"tokens", "spent tokens", moved->tokens},
		{"damaged", "damaged chunks or files, copied in part", moved->damaged}};
	json_t *object = json ? json_object() : NULL;

	if (site->key_count > 0 && !moved->has_tokens)
		fprintf(stderr,
			"relayctl: the site uses different token keys, so this machine's tokens "
			"are no longer accepted: issue new ones, and delete %s/tokens\n",
			site->config->node.state);
	if (!json)
		printf("The store is in the Ceph pool \"%s\". This command has copied:\n",
			site->store.rados_pool);
	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
		if (json)
			json_object_set_new(
				object, rows[i].name, json_integer((json_int_t)rows[i].count));
		else
			printf("  %10" PRIu64 " %s\n", rows[i].count, rows[i].what);
	return json ? relayctl_json_answer(object) : RELAYCTL_OK;
}

static int move(struct site *site, const struct store_tokens *tokens, bool json)
{
	const uid_t user = geteuid();
	const uint32_t epoch = (uint32_t)(time(NULL) / site->store.epoch_seconds);
	struct store_moved moved;

	if (become_owner(site) != RELAYCTL_OK)
		return RELAYCTL_FAILED;
	if (store_move(&site->store, epoch, tokens, &moved, site->error) != 0)
		return relayctl_complain(
			"%s\nNothing is lost. Run relayctl store move again afterwards.",
			site->error);
	const int result = seteuid(user) != 0 ? -errno
			   : moved.has_tokens ? token_store_remove(site->tokens)
					      : 0;
	if (result != 0)
		return relayctl_complain(
			"the store is in Ceph, but %s/tokens cannot be deleted: %s; "
			"delete it yourself",
			site->config->node.state, strerror(-result));
	return tell_moved(site, &moved, json);
}

int relayctl_store_move(const struct relayctl_options *options)
{
	struct site site = {0};
	struct store_tokens tokens;
	int code = open_site(&site, options);

	if (code == RELAYCTL_OK)
		code = open_tokens(&site, &tokens);
	if (code == RELAYCTL_OK)
		code = move(&site, &tokens, options->json);
	sodium_memzero(&tokens, sizeof(tokens));
	close_site(&site);
	return code;
}

// ---- join ----

static int read_chain(const char *path, uint8_t out[static CHAIN_FILE_SIZE], size_t *size)
{
	FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");

	if (!file)
		return relayctl_complain("cannot read %s: %s", path, strerror(errno));
	*size = fread(out, 1, CHAIN_FILE_SIZE, file);
	if (file != stdin)
		fclose(file);
	return RELAYCTL_OK;
}

int relayctl_store_join(const struct relayctl_options *options)
{
	struct site site = {0};
	uint8_t chain[CHAIN_FILE_SIZE];
	size_t size = 0;
	int code = open_site(&site, options);

	if (code == RELAYCTL_OK)
		code = read_chain(options->operand, chain, &size);
	if (code == RELAYCTL_OK)
		code = become_owner(&site);
	if (code == RELAYCTL_OK && store_join(&site.store, chain, size, site.error) != 0)
		code = relayctl_complain("%s", site.error);
	if (code == RELAYCTL_OK && options->json)
		code = relayctl_json_answer(json_pack("{ss}", "pool", site.store.rados_pool));
	else if (code == RELAYCTL_OK)
		printf("This machine now uses the store in the Ceph pool \"%s\".\n",
			site.store.rados_pool);
	if (code == RELAYCTL_OK && strcmp(options->operand, "-") != 0)
		fprintf(stderr,
			"If %s is a copy, delete it now: it can decrypt letters that have "
			"expired.\n",
			options->operand);
	sodium_memzero(chain, sizeof(chain));
	close_site(&site);
	return code;
}
