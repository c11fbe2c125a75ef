// SPDX-License-Identifier: BSD-3-Clause
// Leaves a file at a contact's relay, chunk by chunk. The keys are drawn once for each file and
// noted, so an upload that broke off goes on where it was: the relay tells how much of a chunk it
// has.
//
// A block's number is its nonce, so a block must never leave with two contents. The file's times do
// not prove that: a write through a memory mapping can leave them alone. So the state notes the
// sealed blocks before they leave, and a block is only sent again if it seals as before.
#include "endpoint/mail/private.h"

#include "lib/crypto/derive.h"

#include <sodium.h>

#include <assert.h>
#include <string.h>

enum { FILE_ID_SIZE = MAIL_KEY_SIZE - sizeof(struct mail_sealed) };

struct mail_upload *mail_find_upload(const struct mail *m, const struct mail_state *state)
{
	for (uint32_t i = 0; i < state->upload_count; i++) {
		struct mail_upload *upload = &state->uploads[i];
		if (mail_same_person(&upload->to, &m->person) &&
			memcmp(upload->relay_key, m->relay_key, MAIL_KEY_SIZE) == 0 &&
			memcmp(upload->file, m->file, FILE_ID_SIZE) == 0)
			return upload;
	}
	return NULL;
}

// Chunks belong to one of the last epochs. What an earlier run has begun too long ago begins anew.
// So does an upload for other devices than the contact has now.
static struct mail_upload *begin(struct mail *m, struct mail_state *state)
{
	struct mail_upload *upload = mail_find_upload(m, state);
	const uint32_t readers = device_list_digest(mail_devices_of(state, &m->card));
	const bool fits = upload != NULL && upload->readers == readers;

	if (fits && (upload->chunks == chunk_count(m->size) ||
			    mail_epoch(m) - upload->epoch < SERVICES_CHUNK_EPOCHS - 1))
		return upload;
	if (fits && m->upload_begun) {
		mail_remove_upload(state, (uint32_t)(upload - state->uploads));
		mail_fail(m, MAIL_TOO_SLOW);
		return NULL;
	}
	if (upload == NULL)
		upload = mail_add_upload(state);
	if (upload == NULL)
		return NULL;
	upload->to = m->person;
	memcpy(upload->relay_key, m->relay_key, MAIL_KEY_SIZE);
	memcpy(upload->file, m->file, MAIL_KEY_SIZE);
	upload->epoch = mail_epoch(m);
	upload->time = m->now;
	upload->chunks = 0;
	upload->readers = readers;
	m->chunk_announced = false;
	mail_random(m, upload->key, MAIL_KEY_SIZE);
	mail_random(m, upload->writer_seed, MAIL_KEY_SIZE);
	mail_random(m, upload->reader_seed, MAIL_KEY_SIZE);
	state->changed = true;
	m->upload_begun = true;
	return upload;
}

// POST /v1/blobs tells how much of the chunk is there.
static int announce(struct mail *m, const struct mail_upload *upload,
	const struct device_list *devices, struct mail_request *request)
{
	const struct chunk chunk = chunk_at(m->size, upload->chunks);
	struct services_chunk_path writer, reader;
	uint8_t seed[MAIL_KEY_SIZE], secrets[1 + DEVICES_FURTHER_MAX][sizeof(reader.secret)];

	if (!m->credit.is_held)
		return MAIL_ASK_FOR_CREDIT;
	chunk_path(&writer, upload->epoch, upload->key, upload->writer_seed, upload->chunks);
	for (unsigned i = 0; i <= devices->count; i++) {
		if (i > 0)
			mail_reader_seed(upload->reader_seed, devices->keys[i - 1], seed);
		chunk_path(&reader, upload->epoch, upload->key, i > 0 ? seed : upload->reader_seed,
			upload->chunks);
		memcpy(secrets[i], reader.secret, sizeof(reader.secret));
	}
	sodium_memzero(seed, sizeof(seed));
	const struct services_chunk announced = {.credit = m->credit.bytes,
		.epoch = upload->epoch,
		.id = writer.id,
		.writer = writer.secret,
		.size = chunk.size,
		.readers = (uint8_t)(1 + devices->count),
		.secrets = (const uint8_t *)secrets};
	return mail_ask(request, "POST", "/v1/blobs", m,
		services_chunk_build(m->body, MAIL_BODY_MAX, &announced));
}

// Converts between a struct mail_sealed and its stored form.
static void mask_sealed(const struct mail *m, const void *in, void *out)
{
	for (size_t i = 0; i < sizeof(struct mail_sealed); i++)
		((uint8_t *)out)[i] = ((const uint8_t *)in)[i] ^ m->file[FILE_ID_SIZE + i];
}

// Seals the block after those of `sealed`, and adds it there.
static bool seal_next(struct mail *m, const struct chunk *chunk, const struct chunk_cipher *cipher,
	struct mail_sealed *sealed, uint8_t *block)
{
	const uint32_t at = sealed->count * (uint32_t)CHUNK_PART;
	const uint32_t left = at < chunk->length ? chunk->length - at : 0;
	const uint32_t now = left < CHUNK_PART ? left : CHUNK_PART;

	memset(m->part + now, 0, CHUNK_PART - now);
	if ((now > 0 && !m->calls.read_sent(m->calls.context, chunk->offset + at, m->part, now)) ||
		chunk_seal(cipher, sealed->count++, m->part, block) != 0)
		return false;
	DERIVE(sealed->hash, sizeof(sealed->hash), "Blindrelay 2027-01 sealed blocks",
		{sealed->hash, sizeof(sealed->hash)}, {block + CHUNK_PART, CHUNK_TAG_SIZE});
	return true;
}

// Seals the range into the body. To repeat a block, it seals all noted ones again, and compares.
static bool seal_rest(struct mail *m, struct mail_state *state, struct mail_upload *upload,
	const struct chunk *chunk, const struct services_range *range)
{
	const uint32_t first = range->begin / SERVICES_BLOCK_SIZE,
		       end = range->end / SERVICES_BLOCK_SIZE;
	struct mail_sealed before, sealed = {0};
	struct chunk_cipher cipher;
	bool is_read = true, is_same = true;
	static_assert(2 * SERVICES_BLOCK_SIZE <= MAIL_HASHED, "room for a block that stays here");
	static_assert(SERVICES_CHUNK_MAX / SERVICES_BLOCK_SIZE <= UINT8_MAX, "the count fits");

	mask_sealed(m, upload->file + FILE_ID_SIZE, &before);
	if (first >= before.count)
		sealed = before;
	chunk_cipher_make(&cipher, upload->key, upload->chunks);
	while (is_read && is_same && (sealed.count < end || sealed.count < before.count)) {
		is_read = seal_next(m, chunk, &cipher, &sealed,
			sealed.count >= first && sealed.count < end
				? m->body + (size_t)(sealed.count - first) * SERVICES_BLOCK_SIZE
				: m->part + SERVICES_BLOCK_SIZE);
		is_same = !is_read || sealed.count != before.count ||
			  sodium_memcmp(&sealed, &before, sizeof(sealed)) == 0;
	}
	sodium_memzero(&cipher, sizeof(cipher));
	if (!is_same) // the next try draws another key
		mail_remove_upload(state, (uint32_t)(upload - state->uploads));
	else if (is_read)
		mask_sealed(m, &sealed, upload->file + FILE_ID_SIZE);
	state->changed |= !is_same || sealed.count > before.count;
	return is_read && is_same;
}

static int put_rest(struct mail *m, struct mail_state *state, struct mail_upload *upload,
	struct mail_request *request)
{
	const struct chunk chunk = chunk_at(m->size, upload->chunks);
	const uint32_t whole = services_chunk_size(chunk.size);
	const uint32_t size =
		whole - m->chunk_stored < m->piece ? whole - m->chunk_stored : m->piece;
	const struct services_range range = {m->chunk_stored, m->chunk_stored + size};
	struct services_chunk_path writer;
	char path[SERVICES_CHUNK_PATH_SIZE], text[SERVICES_RANGE_SIZE];

	if (!seal_rest(m, state, upload, &chunk, &range))
		return mail_fail(m, MAIL_UNREAD);
	chunk_path(&writer, upload->epoch, upload->key, upload->writer_seed, upload->chunks);
	services_chunk_path_build(path, &writer);
	mail_ask(request, "PUT", path, m, size);
	services_content_range_build(text, &range, whole);
	strcpy(request->header, "Content-Range: ");
	strcat(request->header, text);
	return MAIL_ASK;
}

static int upload_next(struct mail *m, struct mail_state *state, struct mail_request *request)
{
	if (m->kind != 'f')
		return MAIL_NOTHING;
	if ((m->offers & SERVICES_BLOBS) == 0)
		return mail_fail(m, MAIL_NOT_OFFERED);
	struct mail_upload *upload = begin(m, state);
	if (upload == NULL)
		return m->trouble != MAIL_NO_TROUBLE ? MAIL_FAILED : mail_fail(m, MAIL_NO_MEMORY);
	const uint32_t count = chunk_count(m->size);
	m->progress = upload->chunks < count ? chunk_at(m->size, upload->chunks).offset : m->size;
	// What has left is hashed, too; another run reads it again for that.
	if (m->hash.done > m->progress)
		mail_hash_begin(&m->hash); // the upload began anew
	const int hashed = mail_hash_up(m, m->progress, m->calls.read_sent);
	if (hashed == MAIL_FAILED)
		return mail_fail(m, MAIL_UNREAD);
	if (hashed != MAIL_NOTHING || upload->chunks == count)
		return hashed;
	if (m->chunk_announced)
		m->progress += (uint64_t)(m->chunk_stored / SERVICES_BLOCK_SIZE) * CHUNK_PART;
	return m->chunk_announced ? put_rest(m, state, upload, request)
				  : announce(m, upload, mail_devices_of(state, &m->card), request);
}

static void chunk_done(struct mail *m, struct mail_state *state)
{
	struct mail_upload *upload = mail_find_upload(m, state);

	if (upload != NULL) {
		upload->chunks++;
		memcpy(upload->file, m->file, MAIL_KEY_SIZE);
	}
	state->changed = true;
	m->chunk_announced = false;
}

static void upload_answer(struct mail *m, struct mail_state *state, unsigned status,
	const uint8_t *body, size_t size, bool whole)
{
	const struct mail_upload *upload = mail_find_upload(m, state);
	struct services_stored stored;

	(void)whole;
	if (upload == NULL || upload->chunks >= chunk_count(m->size)) {
		mail_fail(m, MAIL_UNKNOWN); // another program of ours sends the same file
	} else if (status == 204) {
		chunk_done(m, state);
	} else if (status != 200) { // the relay is asked again how much it has
		m->chunk_announced = false;
		if (status == 404)
			mail_fail(m, MAIL_NOT_OFFERED);
	} else if (services_stored_parse(body, size, &stored) != 0 ||
		   stored.bytes > services_chunk_size(chunk_at(m->size, upload->chunks).size)) {
		mail_fail(m, MAIL_UNKNOWN);
	} else if (stored.bytes == services_chunk_size(chunk_at(m->size, upload->chunks).size)) {
		chunk_done(m, state);
	} else {
		m->chunk_announced = true;
		m->chunk_stored = stored.bytes / SERVICES_BLOCK_SIZE * SERVICES_BLOCK_SIZE;
	}
}

const struct mail_work mail_work_upload = {.next = upload_next, .answer = upload_answer};
