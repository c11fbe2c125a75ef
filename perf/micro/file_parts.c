// SPDX-License-Identifier: BSD-3-Clause
// What a file costs both ends without any protocol: reading, hashing, sealing and sending at one
// end; receiving, opening, hashing and writing at the other. Nothing is confirmed, and what gets
// lost stays lost.
//
//   file_parts send FILE ADDRESS PORT
//   file_parts receive FILE PORT       until nothing has come for half a second
//
// The receiver says when it is ready. Both print processor seconds for 10^9 bytes: of each part,
// and of all.
#include "lib/crypto/blake3.h"
#include "lib/crypto/packet_cipher.h"

#include <arpa/inet.h>
#include <linux/udp.h>
#include <sodium.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#ifndef UDP_GRO
#define UDP_GRO 104
#endif

// As packets of QUIC on an Ethernet.
enum { HEADER = 12, TEXT = 1416, TAG = 16, PACKET = HEADER + TEXT + TAG, TRAIN = 41 };
enum { PIECE = 64 << 10, BATCH = 8, TOGETHER = 65536, GATHER_US = 2000, END_MS = 500 };

static uint64_t spent[4], last; // ns of each part
static struct packet_cipher *cipher;
static struct blake3 hash;

static void fail(const char *what)
{
	perror(what);
	exit(1);
}

static void begin_part(void)
{
	struct timespec now;
	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
	last = (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static void end_part(unsigned part)
{
	const uint64_t before = last;
	begin_part();
	spent[part] += last - before;
}

static void tell(const char *const parts[4], uint64_t bytes)
{
	struct rusage usage;
	getrusage(RUSAGE_SELF, &usage);
	const double all = (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
			   (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
	printf("{\"bytes\": %llu", (unsigned long long)bytes);
	for (unsigned i = 0; i < 4; i++)
		printf(", \"%s\": %.3f", parts[i], (double)spent[i] / (double)bytes);
	printf(", \"all\": %.3f}\n", all * 1e9 / (double)bytes);
}

// ---- the sender ----

static void send_train(int fd, const uint8_t *train, size_t size)
{
	const uint16_t piece = PACKET;
	union {
		struct cmsghdr header;
		uint8_t bytes[CMSG_SPACE(sizeof(piece))];
	} control = {.header = {.cmsg_len = CMSG_LEN(sizeof(piece)),
			     .cmsg_level = IPPROTO_UDP,
			     .cmsg_type = UDP_SEGMENT}};
	struct iovec payload = {(void *)(uintptr_t)train, size};
	struct msghdr message = {.msg_iov = &payload,
		.msg_iovlen = 1,
		.msg_control = &control,
		.msg_controllen = sizeof(control)};
	memcpy(CMSG_DATA(&control.header), &piece, sizeof(piece));
	if (sendmsg(fd, &message, 0) < 0 && errno != ECONNREFUSED)
		fail("sendmsg");
}

static void send_file(int file, int fd)
{
	static uint8_t bytes[TEXT + PIECE], train[TRAIN * PACKET];
	static const char *const parts[] = {"read", "hash", "seal", "send"};
	uint64_t number = 0, sent = 0;
	size_t held = 0, filled = 0;
	ssize_t got;
	for (begin_part(); (got = read(file, bytes + held, PIECE)) > 0; sent += (uint64_t)got) {
		size_t at = 0;
		end_part(0);
		blake3_add(&hash, bytes + held, (size_t)got);
		end_part(1);
		for (held += (size_t)got; held - at >= TEXT; at += TEXT) {
			uint8_t *packet = train + filled;
			memset(packet, 0, HEADER);
			memcpy(packet, &number, sizeof(number));
			number++;
			packet_cipher_seal(
				cipher, packet, packet, HEADER, bytes + at, TEXT, packet + HEADER);
			filled += PACKET;
			if (filled < sizeof(train))
				continue;
			end_part(2);
			send_train(fd, train, filled);
			end_part(3);
			filled = 0;
		}
		held -= at;
		memmove(bytes, bytes + at, held);
		end_part(2);
	}
	if (filled > 0)
		send_train(fd, train, filled);
	tell(parts, sent);
}

// ---- the receiver ----

static void take(int file, const uint8_t *packets, size_t size)
{
	static uint8_t bytes[PIECE + TEXT];
	static size_t held;
	end_part(0);
	for (size_t at = 0; at + PACKET <= size; at += PACKET) {
		if (packet_cipher_open(cipher, packets + at, packets + at, HEADER,
			    packets + at + HEADER, TEXT + TAG, bytes + held) != 0)
			fail("a packet is damaged");
		held += TEXT;
		if (held < PIECE)
			continue;
		end_part(1);
		blake3_add(&hash, bytes, PIECE);
		end_part(2);
		if (write(file, bytes, PIECE) != PIECE)
			fail("write");
		end_part(3);
		held -= PIECE;
		memmove(bytes, bytes + PIECE, held);
	}
	end_part(1);
}

static void receive_file(int file, int fd)
{
	static uint8_t rooms[BATCH][TOGETHER];
	static const char *const parts[] = {"receive", "open", "hash", "write"};
	const struct timespec gather = {.tv_nsec = GATHER_US * 1000};
	uint64_t came = 0;
	unsigned idle = 0;
	begin_part();
	while (came == 0 || idle < END_MS * 1000 / GATHER_US) {
		struct iovec payloads[BATCH];
		struct mmsghdr messages[BATCH] = {0};
		for (unsigned i = 0; i < BATCH; i++) {
			payloads[i] = (struct iovec){rooms[i], TOGETHER};
			messages[i].msg_hdr.msg_iov = &payloads[i];
			messages[i].msg_hdr.msg_iovlen = 1;
		}
		int count = recvmmsg(fd, messages, BATCH, MSG_DONTWAIT, NULL);
		for (int i = 0; i < count; i++) {
			take(file, rooms[i], messages[i].msg_len);
			came += messages[i].msg_len / PACKET * TEXT;
		}
		idle = count > 0 ? 0 : idle + 1;
		if (count < BATCH)
			nanosleep(&gather, NULL);
	}
	end_part(0);
	tell(parts, came);
}

int main(int argc, char **argv)
{
	static const uint8_t key[32] = {1};
	const int yes = 1, buffer = 4 << 20;
	const bool sends = argc == 5 && strcmp(argv[1], "send") == 0;
	if (!sends && (argc != 4 || strcmp(argv[1], "receive") != 0)) {
		fputs("usage: file_parts send FILE ADDRESS PORT | receive FILE PORT\n", stderr);
		return 2;
	}
	if (sodium_init() < 0 || !packet_cipher_is_available() ||
		(cipher = packet_cipher_new(key)) == NULL)
		fail("no cipher: install libipsec-mb-dev");
	blake3_begin(&hash);
	struct sockaddr_in place = {.sin_family = AF_INET,
		.sin_port = htons((uint16_t)strtoul(argv[argc - 1], NULL, 10))};
	int file = open(argv[2], sends ? O_RDONLY : O_WRONLY | O_CREAT | O_TRUNC, 0600);
	int fd = socket(AF_INET, SOCK_DGRAM, 0);
	if (file < 0 || fd < 0)
		fail(argv[2]);
	if (sends) {
		if (inet_pton(AF_INET, argv[3], &place.sin_addr) != 1 ||
			connect(fd, (struct sockaddr *)&place, sizeof(place)) != 0)
			fail(argv[3]);
		send_file(file, fd);
		return 0;
	}
	setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &buffer, sizeof(buffer));
	setsockopt(fd, IPPROTO_UDP, UDP_GRO, &yes, sizeof(yes));
	if (bind(fd, (struct sockaddr *)&place, sizeof(place)) != 0)
		fail("bind");
	puts("ready");
	fflush(stdout);
	receive_file(file, fd);
	return 0;
}
