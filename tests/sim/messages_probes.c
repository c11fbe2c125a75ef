// SPDX-License-Identifier: BSD-3-Clause
// Looks below client.h, for the checks and attacks that no application could make. The probes also
// tell the relays' model whose mailbox a request is for, because addresses hide that.
//
// wrap: mail_begin_dialog
// wrap: mailing_end_waking
// wrap: mail_store_open
#include "tests/sim/messages_sim.h"

#include "endpoint/client/mailbox/mailing_dialog.h"

#include <sodium.h>

// ---- dialogs ----

static struct person *owner_of(const struct endpoint_contact *card)
{
	for (unsigned i = 0; i < sim.people_count; i++)
		if (memcmp(sim.people[i].card.identity_key, card->identity_key, MAIL_KEY_SIZE) == 0)
			return &sim.people[i];
	return sim.current; // it writes to a device that joins, or asks for a name
}

__typeof__(mail_begin_dialog) __real_mail_begin_dialog;
void __wrap_mail_begin_dialog(struct mail *mail, const uint8_t *node, const uint8_t *key,
	enum mail_place place, const struct endpoint_contact *contact, uint32_t now)
{
	struct person *p = sim.current, *owner = place == MAIL_CONTACT ? owner_of(contact) : p;
	struct program *run = &p->run;

	if (sim.plays_accounts)
		owner = accounts_mailbox(
			place == MAIL_CONTACT ? contact->identity_key : mail->self.identity, key);
	require(sim.plays_accounts || owner->number == p->number || owner == run->recipient ||
			(sim.people[p->number].in_touch[owner->number] &&
				!p->blocks[owner->number]),
		"exposure: person %u connects to the relay of person %u", p->number, owner->number);
	if (owner != p && run->message != NULL && run->message->forged)
		mail->self = mail_person_of(&run->message->from->card);
	if (run->mailbox_owner != owner)
		run->watch = waking_watch(owner);
	run->mailbox_owner = owner;
	run->has_dialog_with_recipient |= owner == run->recipient;
	mailbox_connect(owner);
	__real_mail_begin_dialog(mail, node, key, place, contact, now);
}

__typeof__(mailing_end_waking) __real_mailing_end_waking;
void __wrap_mailing_end_waking(struct mailing *g)
{
	struct person *p = sim.current;
	const struct person *owner = sim.plays_accounts ? NULL : p->run.mailbox_owner;

	if (g->name_job != NULL)
		names_note_dialog(g->name_job);
	else if (owner == p && !p->is_further && !p->is_spared && p->run.recipient == NULL &&
		 mailing_dialog(g)->place != MAIL_CONTACT)
		waking_note_dialog(p, &g->waking);
	else if (owner != NULL && p->run.recipient == NULL)
		waking_expect_silence(p->run.watch, p);
	if (owner != NULL)
		follow("person %u has been at the mailbox of person %u%s", p->number, owner->number,
			p->run.stopped ? ", stopped" : "");
	p->run.mailbox_owner = NULL;
	__real_mailing_end_waking(g);
}

// Makes the pages of the outbox small, so that most messages are in pages; the thief's chat would
// have too many. Gives each third person an archive.
__typeof__(mail_store_open) __real_mail_store_open;
int __wrap_mail_store_open(struct mail_store *store, struct mail_state *state)
{
	store->page_size = sim.plays_thief ? 0 : 2U << sim.current->number % 4;
	store->recent_rows = sim.current->number % 3 == 0 ? 1 : 0;
	return __real_mail_store_open(store, state);
}

// ---- disks ----

struct reading {
	struct br_storage storage;
	struct mail_store store;
	struct mail_state state;
};

static void read_disk(struct reading *r, struct person *p)
{
	*r = (struct reading){
		.storage = MEMORY_STORAGE(&p->disk.memory), .store.storage = &r->storage};
	require(mail_store_read(&r->store, &r->state) == 0, "%s", r->store.message);
}

void probe_confirmed_texts(struct person *p)
{
	char id[2 * MAIL_ID_SIZE + 1];
	struct mail_walk walk = {0};
	struct reading r;

	read_disk(&r, p);
	for (const struct mail_sent *sent; (sent = mail_walk_next(&r.state, &walk)) != NULL;) {
		if (sent->is_unlisted || sent->received == 0)
			continue;
		const unsigned number =
			ledger_number(sodium_bin2hex(id, sizeof(id), sent->id, MAIL_ID_SIZE));
		const bool first_waits =
			sim.messages[number].to->further != NULL && mail_sent_is_open(sent);
		require((sent->copy == NULL || first_waits) &&
				(sent->kind == 'f' || sent->title[0] == 0),
			"secrecy: message %u stays after its receipt", number);
	}
	(void)mail_store_close(&r.state);
}

void probe_key_lives(struct person *p)
{
	struct reading r;

	read_disk(&r, p);
	for (uint32_t i = 0; i < r.state.secret_count; i++)
		require(r.state.secrets[i].until - p->run.began <= 92 * DAY,
			"secrecy: a key of person %u outlives its time", p->number);
	(void)mail_store_close(&r.state);
}

// ---- an attacker who has broken X25519 ----

static enum mail_trust trust_all(void *context, const struct mail_person *from)
{
	(void)context, (void)from;
	return MAIL_TRUST_CONTACT;
}

static bool on_opened(void *context, const struct mail_person *from, const uint8_t *text,
	size_t size, uint32_t written, const uint8_t id[static MAIL_ID_SIZE])
{
	(void)context, (void)from, (void)size, (void)written, (void)id;
	require(false, "secrecy: %.10s opens without ML-KEM", (const char *)text);
	return false;
}

void probe_break_x25519(struct person *p)
{
	struct services_pulled_letter letter;
	char error[IDENTITY_ERROR_SIZE];
	struct identity own;
	struct reading r;

	if (!mailbox_peek(p, &letter))
		return;
	read_disk(&r, p);
	require(identity_read(&own, &r.storage, error) == 0, "%s", error);
	struct mail *mail = mail_create(&(struct mail_owner){.namespace_id = own.namespace_id,
						.identity_seed = own.identity_seed,
						.delivery_seed = own.delivery_seed},
		&(struct mail_calls){.trust = trust_all, .text = on_opened});
	mail->epoch_seconds = EPOCH_SECONDS;
	sim.lacks_kem = true;
	(void)mail_open_letter(mail, &r.state, &letter);
	sim.lacks_kem = false;
	mail_free(mail);
	(void)mail_store_close(&r.state);
}
