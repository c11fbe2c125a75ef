// SPDX-License-Identifier: BSD-3-Clause
// Sends and receives texts and files, compatibly with `relaycall send` and `relaycall listen`. A
// short text travels as one datagram. A longer text or a file needs a transfer. The terms are:
//
// - call: an encrypted connection between two clients.
// - offer: the description of a text or file, which the sender attaches to its request for a call.
// - transfer: the reliable delivery of that text or file over the call, verified with BLAKE3.
// - frame: one packet of a transfer.
//
// The "Rules for all functions" at the top of endpoint.h apply here, too.
#pragma once

#include "endpoint/endpoint.h"

#ifdef __cplusplus
extern "C" {
#endif

enum {
	ENDPOINT_TEXT_MAX = 1045,    // the longest text for endpoint_send_text, in bytes
	ENDPOINT_TEXT_FAR_MAX = 973, // the longest text for endpoint_send_text_at, in bytes
	ENDPOINT_OFFER_NAME_MAX = 255,
	ENDPOINT_OFFER_SIZE = 265,       // bytes of the longest encoded offer
	ENDPOINT_OFFER_TEXT_MAX = 65536, // a longer text must be sent as a file
	ENDPOINT_TRANSFER_HASH_SIZE = 32,
	ENDPOINT_TRANSFER_NARROW = 1000,
};
// The size of the largest file that can be transferred, in bytes: about 5 TB.
#define ENDPOINT_TRANSFER_SIZE_MAX (UINT64_C(1190) * UINT32_MAX)

// ---- short texts, sent without a call ----

// Encrypts a text for a peer, and sends it as one datagram. The peer does not acknowledge it.
// `text` is UTF-8 with a terminating zero. Returns 0, an error of endpoint_send_to_peer, or
// -EMSGSIZE if the text has more than ENDPOINT_TEXT_MAX bytes.
int endpoint_send_text(struct endpoint *endpoint, const struct endpoint_peer *peer,
	const char *text, struct endpoint_time now);
// Sends a text as endpoint_send_text does, to a peer that is registered at another relay.
// `relay_key` is that relay's public key. Returns 0, an error of endpoint_send_to_peer_at, or
// -EMSGSIZE if the text has more than ENDPOINT_TEXT_FAR_MAX bytes.
int endpoint_send_text_at(struct endpoint *endpoint, const struct endpoint_peer *peer,
	const uint8_t relay_key[ENDPOINT_KEY_SIZE], const char *text, struct endpoint_time now);
// Copies the text from the data of an ENDPOINT_MESSAGE event, adds a terminating zero, and returns
// the text's length. The text may hold any bytes, so pass it to endpoint_printable before showing
// it. Returns -EBADMSG if the message is not a text. Any thread.
int endpoint_read_text(const void *data, size_t size, char text[ENDPOINT_TEXT_MAX + 1]);

// Makes a text safe for a terminal, in place. Replaces control characters, invalid UTF-8 and
// Unicode's bidi overrides (U+202D, U+202E) with '?'. Any thread.
//
// Set `lines` for a text of several lines: newlines and tabs then stay, and a CR at the end of a
// line is removed. If `lines` is false, the function also removes bidi marks, embeddings and
// isolates, such as U+200F.
void endpoint_printable(char *text, bool lines);

// ---- what a call offers ----

enum endpoint_offer_kind { ENDPOINT_OFFER_TEXT = 't', ENDPOINT_OFFER_FILE = 'f' };

struct endpoint_offer {
	enum endpoint_offer_kind kind;
	uint64_t size; // bytes of the offered text or file
	// The file's name in UTF-8, if the offer is for a file.
	char name[ENDPOINT_OFFER_NAME_MAX + 1];
};

// Encodes an offer into `out`, and returns the encoded size. Pass these bytes to endpoint_open,
// which requests the call. Any thread.
size_t endpoint_offer_build(uint8_t out[ENDPOINT_OFFER_SIZE], const struct endpoint_offer *offer);
// Parses the offer in the data of an ENDPOINT_INVITE event. If the offer is for neither a text nor
// a file, returns false and leaves *out undefined. Sanitizes the file name: it becomes a single
// path component, without a leading dot or control characters. If nothing is left, the name is
// "file". Any thread.
bool endpoint_offer_parse(const uint8_t *data, size_t size, struct endpoint_offer *out);
// Returns true if the offer is for a voice call. A program that only transfers files should ignore
// such a call, so that another program of the same user can answer it. Any thread.
bool endpoint_offer_is_voice(const uint8_t *data, size_t size);

// ---- a transfer ----

enum endpoint_transfer_state {
	ENDPOINT_TRANSFER_RUNNING,
	ENDPOINT_TRANSFER_DONE, // the content has arrived complete and verified
	// The BLAKE3 hashes of sender and receiver differ, as when a file changes while it is sent.
	ENDPOINT_TRANSFER_DAMAGED,
	ENDPOINT_TRANSFER_UNKEPT,    // the receiver could not store the content
	ENDPOINT_TRANSFER_SILENT,    // the receiver has not answered for a minute
	ENDPOINT_TRANSFER_UNREAD,    // the sender could not read the content
	ENDPOINT_TRANSFER_NO_FILES,  // refused: the receiver accepts no files
	ENDPOINT_TRANSFER_TOO_LARGE, // refused: the file exceeds the receiver's size limit
	ENDPOINT_TRANSFER_NO_ROOM,   // refused: the receiver has too little free space
};

// The callbacks that do all I/O of a transfer. A callback must not pass its own transfer to any
// function except endpoint_transfer_status.
struct endpoint_transfer_output {
	void *context;
	// Sends a frame of at most ENDPOINT_DATA_MAX bytes to the peer, by calling endpoint_send.
	// The callback may ignore a failure, because the transfer tolerates lost and reordered
	// frames.
	void (*send)(void *context, const uint8_t *data, size_t size);
	// Sender: reads `size` bytes of the content at `offset` into `out`. The same bytes may be
	// requested several times. Returning false ends the transfer.
	bool (*read)(void *context, uint64_t offset, uint8_t *out, size_t size);
	// Receiver: stores the next bytes of the content. Bytes come in order, and each byte comes
	// once. Returning false ends the transfer.
	bool (*write)(void *context, const uint8_t *data, size_t size);
	// Receiver: commits the content, which is complete and verified. The sender is told of
	// success only if the callback returns true, or if `keep` is NULL.
	bool (*keep)(void *context);
};

struct endpoint_transfer_status {
	enum endpoint_transfer_state state;
	uint64_t size;     // bytes of the whole content
	uint64_t arrived;  // bytes that have reached the receiver
	uint64_t repeated; // frames that the sender has sent again
	// The BLAKE3 hash of the content, once all of it has arrived; else zeros.
	uint8_t hash[ENDPOINT_TRANSFER_HASH_SIZE];
};

// One side of a transfer. Use it only on the thread of its endpoint. The steps are:
//
// 1. The sender calls endpoint_offer_build, and passes the offer to endpoint_open.
// 2. The receiver gets the event ENDPOINT_INVITE. It calls endpoint_offer_parse,
//    endpoint_transfer_receive and endpoint_accept.
// 3. The sender gets ENDPOINT_OPENED, and calls endpoint_transfer_send.
// 4. Both sides pass each ENDPOINT_DATA event to endpoint_transfer_data, and call
//    endpoint_transfer_tick when it is due.
// 5. At the state ENDPOINT_TRANSFER_DONE, the sender calls endpoint_close. The receiver waits for
//    ENDPOINT_ENDED, because it may have to repeat its final acknowledgement.
struct endpoint_transfer;

// Creates the sending side of a transfer of `size` bytes, and starts to send at once. Keeps a copy
// of the struct `output`. Returns 0, -ENOMEM, or -EFBIG if `size` exceeds
// ENDPOINT_TRANSFER_SIZE_MAX.
int endpoint_transfer_send(struct endpoint_transfer **out,
	const struct endpoint_transfer_output *output, uint64_t size, struct endpoint_time now);
// Works as endpoint_transfer_send, but limits frames to 1,005 bytes, so that they fit through an
// onion-routed path (docs/protocol/onion.md). The receiver needs no setting for this.
int endpoint_transfer_send_narrow(struct endpoint_transfer **out,
	const struct endpoint_transfer_output *output, uint64_t size, struct endpoint_time now);
// Creates the receiving side of a transfer. `size` is the size in the offer. Allocates 600 KiB, and
// keeps a copy of the struct `output`. Returns 0, -EFBIG or -ENOMEM.
int endpoint_transfer_receive(struct endpoint_transfer **out,
	const struct endpoint_transfer_output *output, uint64_t size);
// Refuses an offer, and tells the sender why. Use it in place of endpoint_transfer_receive. You
// must still accept the call and run the new transfer as usual, because the refusal is sent as a
// frame of that transfer.
//
// `why` is ENDPOINT_TRANSFER_UNKEPT, _NO_FILES, _TOO_LARGE or _NO_ROOM. Returns 0, -ENOMEM, or
// -EINVAL for any other `why`.
int endpoint_transfer_refuse(struct endpoint_transfer **out,
	const struct endpoint_transfer_output *output, enum endpoint_transfer_state why);
// Wipes and frees a transfer. Does not notify the peer; endpoint_close does that. Accepts NULL.
void endpoint_transfer_free(struct endpoint_transfer *transfer);

// Handles the data of an ENDPOINT_DATA event, and ignores data that is not a frame of a transfer.
// Call endpoint_transfer_tick next.
void endpoint_transfer_data(struct endpoint_transfer *transfer, const uint8_t *data, size_t size,
	struct endpoint_time now);
// Retransmits the frames in flight. Call it on the event ENDPOINT_PATH_CHANGED.
void endpoint_transfer_path_changed(struct endpoint_transfer *transfer, struct endpoint_time now);
// Runs the work that is due. Returns the next deadline (monotonic ms), or ENDPOINT_NEVER if the
// transfer only waits for data.
uint64_t endpoint_transfer_tick(struct endpoint_transfer *transfer, struct endpoint_time now);
void endpoint_transfer_status(
	const struct endpoint_transfer *transfer, struct endpoint_transfer_status *out);
// Returns a static message that describes `state`, worded for the sender of the transfer. The
// message has no final full stop. Any thread.
const char *endpoint_transfer_text(enum endpoint_transfer_state state);

#ifdef __cplusplus
}
#endif
