// SPDX-License-Identifier: BSD-3-Clause
// Sends files and text messages on a QUIC connection. Each file or text has its own bidirectional
// stream. An interrupted transfer resumes where it has stopped. No I/O; the rules of connection.h
// for threads and callbacks apply.
//
// Both ends verify the content with a BLAKE3 hash of all its bytes. So when a transfer resumes,
// both applications must supply the bytes that were already transferred. The sender passes them to
// streams_write, and the receiver to streams_have.
#pragma once

#include "endpoint/quic/connection.h"

// The wire format. A stream carries these four messages in order. Field sizes in bytes are in
// parentheses; numbers are big endian.
//
//   1. Offer, from the sender: version = 1 (1), kind (1), name length (2), content size (8),
//      content id (16), name.
//   2. Answer, from the receiver: enum streams_answer (1), flags (1), zeros (2), number of bytes
//      that it already has (8), hash of those bytes (32). Flag 0x01: it accepts a message id.
//   3. Content, from the sender: start offset (8), optional message id (16), the content from the
//      offset on, hash of the whole content (32).
//   4. Result, from the receiver: enum streams_result (1).
//
// The start offset skips the bytes that the receiver has, if their hash matches. Otherwise it is 0.
// The offset's highest bit is set if a message id follows.
//
// The content id lets an interrupted transfer resume. The message id lets the receiver detect a
// message that it has already received.

enum { STREAMS_NAME_MAX = 255, STREAMS_ID_SIZE = 16, STREAMS_HASH_SIZE = 32 };

enum streams_kind { STREAMS_LINE = 't', STREAMS_FILE = 'f' };

// Describes a file or a text message that is offered.
struct streams_thing {
	enum streams_kind kind;
	uint64_t size;
	// Identifies the content; a repeated offer must have the same id.
	uint8_t id[STREAMS_ID_SIZE];
	char name[STREAMS_NAME_MAX + 1]; // chosen by the sender; any bytes except zero
};

enum streams_answer {
	STREAMS_GO_ON,
	STREAMS_DECLINED,
	STREAMS_TOO_LARGE,
	STREAMS_NO_ROOM, // the receiver's disk is too full
};

enum streams_result {
	STREAMS_WHOLE = 1,
	STREAMS_DAMAGED, // the received bytes differ, because the source changed during sending
	STREAMS_UNKEPT,  // the receiver could not store the content
	STREAMS_REFUSED, // the receiver has refused the offer with streams_answer
	STREAMS_BROKEN,  // the stream or the connection has ended early
};

struct streams_output {
	void *context;
	void (*send)(void *context, const uint8_t *data, size_t size);
	void (*open)(void *context);
	// Reports the connection's end, after all streams have ended.
	void (*over)(void *context, enum quic_end why);
	// Receiver: reports an offer. Pass any bytes of an earlier attempt to streams_have, and
	// then call streams_answer.
	void (*offered)(void *context, int64_t stream, const struct streams_thing *thing);
	// Receiver: delivers the next bytes. If `offset` goes back to 0, the bytes stored by an
	// earlier attempt differ from the sender's, and the transfer starts over.
	void (*data)(
		void *context, int64_t stream, uint64_t offset, const uint8_t *data, size_t size);
	// Receiver: reports that the content is complete and verified. Call streams_keep.
	void (*whole)(void *context, int64_t stream, const uint8_t hash[STREAMS_HASH_SIZE]);
	// Sender: reports that streams_write accepts bytes again.
	void (*room)(void *context, int64_t stream);
	// Sender and receiver: reports that a stream has ended. answer: why the receiver has
	// refused; valid only if `result` is STREAMS_REFUSED. hash: the BLAKE3 of the whole
	// content; zeros if it is not known.
	void (*ended)(void *context, int64_t stream, enum streams_result result,
		enum streams_answer answer, const uint8_t hash[STREAMS_HASH_SIZE]);
	// Delivers a datagram that the peer has sent with quic_datagram.
	void (*datagram)(void *context, const uint8_t *data, size_t size);
};

struct streams;

// Creates a QUIC connection that carries files and texts. `config`, `now` and the return value are
// those of quic_begin.
int streams_begin(struct streams **out, const struct quic_config *config,
	const struct streams_output *output, uint64_t now);
void streams_free(struct streams *streams); // calls no callback; accepts NULL
struct quic_connection *streams_connection(struct streams *streams);

// Offers a file or a text on a new stream. Sets *stream, and returns 0 or an error of quic_stream.
int streams_offer(struct streams *streams, const struct streams_thing *thing, int64_t *stream);
// Returns the offset of the bytes that streams_write expects next, or UINT64_MAX if it expects
// none. The offset may go back to 0 once, if the receiver's partial copy differs from the sender's
// content.
uint64_t streams_next(struct streams *streams, int64_t stream);
// Queues the next bytes of a stream for sending, and returns how many it accepted. If it returns 0,
// wait for the callback `room`.
size_t streams_write(struct streams *streams, int64_t stream, const void *data, size_t size);
// Cancels a transfer that we are sending, and tells the receiver to discard the partial content.
// Use it, for example, if the file has changed. The stream is reset with error code 2, and ends:
//   at the sender    with STREAMS_BROKEN
//   at the receiver  with STREAMS_DAMAGED (STREAMS_BROKEN in older releases)
void streams_retract(struct streams *streams, int64_t stream);

// Resumes a transfer at the receiver. Pass the bytes that an earlier attempt has stored, in order
// from offset 0, before calling streams_answer.
void streams_have(struct streams *streams, int64_t stream, const void *data, size_t size);
void streams_answer(struct streams *streams, int64_t stream, enum streams_answer answer);
// Tells the sender whether the receiver has stored the content. Report success (`kept` is true)
// only after the callback `whole`. Report a failure at any time after streams_answer.
void streams_keep(struct streams *streams, int64_t stream, bool kept);
// Returns the 16-byte buffer that holds a stream's message id, or NULL if there is no such stream.
// The receiver uses this optional id to detect duplicate messages. All zeros mean no id.
//   Sender:    write the id into the buffer right after streams_offer.
//   Receiver:  read the buffer once the first data has arrived.
uint8_t *streams_message_id(struct streams *streams, int64_t stream);
// Aborts the stream, from either end.
void streams_stop(struct streams *streams, int64_t stream);
