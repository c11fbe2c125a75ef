// SPDX-License-Identifier: BSD-3-Clause
// Sends and receives texts and files, compatibly with `relaycall send` and `relaycall listen`.
//
// endpoint_send_text sends a short text as one datagram through the relay, without a confirmation.
// A longer text or a file needs a call, which here is a connection between two clients. The call's
// invitation carries an offer that describes the content. A transfer then runs inside the call:
//
//     the sender                                 the receiver
//     endpoint_offer_build, endpoint_open   -->  ENDPOINT_INVITE: endpoint_offer_parse
//     ENDPOINT_OPENED:                      <--  endpoint_transfer_receive, endpoint_accept
//     endpoint_transfer_send                <->  both: endpoint_transfer_data for ENDPOINT_DATA,
//                                                endpoint_transfer_tick when it is due
//     ENDPOINT_TRANSFER_DONE, endpoint_close     ENDPOINT_TRANSFER_DONE; ENDPOINT_ENDED follows
//
// The receiver waits for the sender to close the call, because the sender asks again if the final
// result was lost. Frames may be lost or reordered. The receiver checks the content against the
// sender's BLAKE3.
//
// The rules of endpoint.h hold. A transfer belongs to the thread of its endpoint, and does no I/O:
// its callbacks read, write and send. The callbacks may call any function. On their own transfer,
// they may call only endpoint_transfer_status.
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
#define ENDPOINT_TRANSFER_SIZE_MAX (UINT64_C(1190) * UINT32_MAX) // bytes: five terabytes

// ---- a text by address ----

// Encrypts a text for a peer, and sends it as one unconfirmed datagram. `text` is UTF-8 with a
// terminating zero. Returns 0, an error of endpoint_send_to_peer, or -EMSGSIZE if the text has more
// than ENDPOINT_TEXT_MAX bytes.
int endpoint_send_text(struct endpoint *endpoint, const struct endpoint_peer *peer,
	const char *text, struct endpoint_time now);
// Sends a text as endpoint_send_text does, to a peer that is registered at another relay.
// relay_key: that relay's public key. It sends by endpoint_send_to_peer_at.
int endpoint_send_text_at(struct endpoint *endpoint, const struct endpoint_peer *peer,
	const uint8_t relay_key[ENDPOINT_KEY_SIZE], const char *text, struct endpoint_time now);
// Copies the text from the data of an ENDPOINT_MESSAGE event, adds a terminating zero, and returns
// the text's length. The text may hold any bytes, so pass it to endpoint_printable before showing
// it. Returns -EBADMSG if the message is not a text. Any thread.
int endpoint_read_text(const void *data, size_t size, char text[ENDPOINT_TEXT_MAX + 1]);

// Makes a text safe for a terminal, in place. Control characters, direction overrides and invalid
// UTF-8 become '?'. If `lines` is true, it keeps newlines, tabs and direction marks, and removes a
// carriage return at the end of a line. If `lines` is false, it removes direction marks. Any
// thread.
void endpoint_printable(char *text, bool lines);

// ---- what a call offers ----

enum endpoint_offer_kind { ENDPOINT_OFFER_TEXT = 't', ENDPOINT_OFFER_FILE = 'f' };

struct endpoint_offer {
	enum endpoint_offer_kind kind;
	uint64_t size; // bytes
	// The file's name in UTF-8, if the offer is for a file.
	char name[ENDPOINT_OFFER_NAME_MAX + 1];
};

// Encodes an offer for endpoint_open, and returns its size. Any thread.
size_t endpoint_offer_build(uint8_t out[ENDPOINT_OFFER_SIZE], const struct endpoint_offer *offer);
// Parses the offer in the data of an ENDPOINT_INVITE event. If the offer is for neither a text nor
// a file, returns false and leaves *out undefined. Sanitizes the file name: it becomes a single
// path component, without a leading dot or control characters. If nothing is left, the name is
// "file". Any thread.
bool endpoint_offer_parse(const uint8_t *data, size_t size, struct endpoint_offer *out);
// Returns true if the offer is for a voice call (phone/phone.h). Ignore such an invitation: it is
// for another program of the same user. Any thread.
bool endpoint_offer_is_voice(const uint8_t *data, size_t size);

// ---- a transfer ----

enum endpoint_transfer_state {
	ENDPOINT_TRANSFER_RUNNING,
	ENDPOINT_TRANSFER_DONE,    // the content has arrived complete and verified
	ENDPOINT_TRANSFER_DAMAGED, // the hash differs: the source changed while it was read
	ENDPOINT_TRANSFER_UNKEPT,  // the receiver could not store the content
	ENDPOINT_TRANSFER_SILENT,  // the receiver has not answered for a minute
	ENDPOINT_TRANSFER_UNREAD,  // the sender could not read the content
	// The states below are the receiver's reasons for refusing the transfer.
	ENDPOINT_TRANSFER_NO_FILES,
	ENDPOINT_TRANSFER_TOO_LARGE,
	ENDPOINT_TRANSFER_NO_ROOM,
};

struct endpoint_transfer_output {
	void *context;
	// Sends a frame of at most ENDPOINT_DATA_MAX bytes to the peer, by calling endpoint_send.
	// The callback may lose the frame without reporting that.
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

struct endpoint_transfer;

// Creates the sending side of a transfer of `size` bytes, and starts to send at once. Copies
// output. Returns 0; -EFBIG: more than ENDPOINT_TRANSFER_SIZE_MAX; -ENOMEM.
int endpoint_transfer_send(struct endpoint_transfer **out,
	const struct endpoint_transfer_output *output, uint64_t size, struct endpoint_time now);
// Works as endpoint_transfer_send, but with frames of at most 1,005 bytes. These fit into a
// circuit, an onion path through several relays (docs/protocol/onion.md). The receiver needs no
// setting. A receiver of an older release accepts such a transfer only up to a total of
// ENDPOINT_TRANSFER_NARROW bytes. It acknowledges nothing of a larger one.
int endpoint_transfer_send_narrow(struct endpoint_transfer **out,
	const struct endpoint_transfer_output *output, uint64_t size, struct endpoint_time now);
// Begins to receive the `size` bytes that were offered, and allocates 600 KiB. Copies output.
// Returns 0, -EFBIG or -ENOMEM.
int endpoint_transfer_receive(struct endpoint_transfer **out,
	const struct endpoint_transfer_output *output, uint64_t size);
// Creates a transfer that only tells the sender why its offer is refused. endpoint_decline cannot
// give such a reason. why: ENDPOINT_TRANSFER_UNKEPT, _NO_FILES, _TOO_LARGE or _NO_ROOM. The
// receiver must still accept the call, so that the refusal can be sent. Returns 0, -ENOMEM, or
// -EINVAL for another value of `why`.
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
// Returns a static text that explains `state` to the user who sends. The text has no final full
// stop. Any thread.
const char *endpoint_transfer_text(enum endpoint_transfer_state state);

#ifdef __cplusplus
}
#endif
