// SPDX-License-Identifier: BSD-3-Clause
// An application of client.h on its own poll loop. It reads commands by lines, and prints each
// event as JSON, with "type" and its id as "of". Usage, as relaycall: application -j --identity
// FILE run. With OWN_STORAGE in its environment, it passes the files to br_open_storage.
#include "endpoint/client.h"
#include "endpoint/io/file_storage.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static bool takes = true;
static bool dwells;    // each text takes longer than a frame, and reports the frames before it
static unsigned heard; // frames with sound; each tenth is reported

// A slow disk. The command "slow" delays each flush. After "gate", the next one waits for the lock
// of a file. With a size, that is the next flush of a file of this size.
static unsigned flush_ms;
static int gate = -1;
static long gate_size;

int fsync(int fd)
{
	struct stat file;

	if (gate >= 0 && (gate_size == 0 || (fstat(fd, &file) == 0 && file.st_size == gate_size))) {
		puts("{\"event\":\"syncs\"}");
		flock(gate, LOCK_SH);
		close(gate);
		gate = -1;
	}
	if (flush_ms > 0)
		usleep(1000 * flush_ms);
	return (int)syscall(SYS_fsync, fd);
}

// Intervals between captured frames since the last command "frames". A frame is late if the next
// one is already due. `preempted` counts the late ones that only waited for a CPU.
enum { LATE_US = 40000 };
static struct frames {
	unsigned count, late, preempted;
	long wall_us, cpu_us, queued_us, longest_us, busiest_us;
} frames;

static long lap_us(clockid_t clock, long *last, long *most)
{
	struct timespec now;

	clock_gettime(clock, &now);
	const long now_us = now.tv_sec * 1000000 + now.tv_nsec / 1000;
	const long lap = *last != 0 ? now_us - *last : 0;
	*last = now_us;
	*most = lap > *most ? lap : *most;
	return lap;
}

// Returns the time that this thread has waited for a CPU, or 0 if the kernel does not tell.
static long queued_us(void)
{
	char text[64] = "";
	const int fd = open("/proc/thread-self/schedstat", O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return 0;
	const bool has_text = read(fd, text, sizeof(text) - 1) > 0;
	close(fd);
	return has_text ? strtol(text + strcspn(text, " "), NULL, 10) / 1000 : 0;
}

static int report_frames(void)
{
	printf("{\"event\":\"frames\",\"count\":%u,\"late\":%u,\"preempted\":%u,"
	       "\"longest_us\":%ld,\"busiest_us\":%ld}\n",
		frames.count, frames.late, frames.preempted, frames.longest_us, frames.busiest_us);
	frames = (struct frames){0};
	return BR_OK;
}

static bool on_event(void *context, const struct br_event *event)
{
	char *fields = br_event_json(event);

	(void)context;
	printf("{\"type\":%d,\"of\":%llu%s%s\n", (int)br_event_type(event),
		(unsigned long long)br_event_id(event), fields[1] != '}' ? "," : "", fields + 1);
	free(fields);
	if (dwells && br_event_type(event) == BR_TEXT) {
		report_frames();
		usleep(30000);
	}
	return takes;
}

static bool capture(void *context, br_id call, int16_t *frame, bool sent)
{
	(void)context, (void)call, (void)sent;
	frames.count++;
	const long lap = lap_us(CLOCK_MONOTONIC, &frames.wall_us, &frames.longest_us);
	const long queued = queued_us();
	frames.late += lap >= LATE_US;
	frames.preempted += lap >= LATE_US && lap - (queued - frames.queued_us) < LATE_US;
	frames.queued_us = queued;
	(void)lap_us(CLOCK_THREAD_CPUTIME_ID, &frames.cpu_us, &frames.busiest_us);
	for (int i = 0; i < BR_FRAME_SAMPLES; i++)
		frame[i] = (int16_t)(i % 96 * 200 - 9600);
	return true;
}

static void play(void *context, br_id call, const int16_t *frame)
{
	(void)context, (void)call;
	for (int i = 0; i < BR_FRAME_SAMPLES; i++) {
		if (frame[i] <= 3000)
			continue;
		if (heard++ % 10 == 0)
			printf("{\"event\":\"%s\"}\n", heard == 1 ? "heard" : "sounds");
		return;
	}
}

static bool reword(void *br, const struct br_event *item)
{
	return br_reword(br, br_event_text(item, "reason"), "x") == BR_OK;
}

static int obey(struct br *br, char *line)
{
	const struct br_sound sound = {.capture = capture, .play = play};
	const char *verb = strsep(&line, " \n"), *first = strsep(&line, " \n"),
		   *rest = strsep(&line, "\n");

	if (strcmp(verb, "add") == 0)
		return br_contact_add(br, first, rest);
	if (strcmp(verb, "frames") == 0)
		return report_frames();
	if (strcmp(verb, "dwell") == 0) {
		dwells = true;
		return BR_OK;
	}
	if (strcmp(verb, "slow") == 0) {
		flush_ms = (unsigned)strtoul(first, NULL, 10);
		return BR_OK;
	}
	if (strcmp(verb, "gate") == 0) {
		gate_size = strtol(rest, NULL, 10);
		gate = open(first, O_RDONLY | O_CLOEXEC);
		return gate >= 0 && puts("{\"event\":\"gate\"}") >= 0 ? BR_OK : BR_ERROR;
	}
	if (strcmp(verb, "join") == 0)
		return br_room_join(br, first, &sound, 0, NULL);
	if (strcmp(verb, "terse") == 0)
		return br_reasons(br, reword, br);
	if (strcmp(verb, "set") == 0)
		return br_set(br, first, rest);
	if (strcmp(verb, "name") == 0)
		return br_name(br, first, rest, NULL, NULL);
	if (strcmp(verb, "text") == 0)
		return br_send_text(br, first, rest, 0, NULL);
	if (strcmp(verb, "live") == 0)
		return br_send_text(br, first, rest, BR_NOW, NULL);
	if (strcmp(verb, "letter") == 0)
		return br_send_text(br, first, rest, BR_LATER, NULL);
	if (strcmp(verb, "file") == 0)
		return br_send_file(br, first, rest, 0, NULL);
	if (strcmp(verb, "leave") == 0)
		return br_send_file(br, first, rest, BR_LATER, NULL);
	if (strcmp(verb, "queue") == 0)
		return br_send_text(br, first, rest, BR_QUEUE, NULL);
	if (strcmp(verb, "fetch") == 0)
		return br_fetch(br, first, strcmp(rest, "stream") == 0 ? BR_STREAM : 0, NULL);
	if (strcmp(verb, "discard") == 0)
		return br_discard(br, first, NULL);
	if (strcmp(verb, "receive") == 0)
		return br_receive(br, NULL);
	if (strcmp(verb, "call") == 0)
		return br_call(br, first, &sound, 0, NULL);
	if (strcmp(verb, "calls") == 0)
		return br_listen_calls(br, &sound, NULL);
	if (strcmp(verb, "listen") == 0)
		return br_listen(br, NULL);
	if (strcmp(verb, "sync") == 0)
		return br_sync(br, NULL);
	if (strcmp(verb, "accept") == 0)
		return br_accept(br, strtoull(first, NULL, 10));
	if (strcmp(verb, "mute") == 0)
		return br_mute(br, strtoull(first, NULL, 10), true);
	if (strcmp(verb, "end") == 0)
		return br_end(br, strtoull(first, NULL, 10));
	takes = false;
	return strcmp(verb, "refuse") == 0 ? BR_OK : BR_INVALID;
}

static int open_client(struct br **out, const char *identity)
{
	static struct file_storage files;

	if (getenv("OWN_STORAGE") == NULL)
		return br_open(out, identity, on_event, NULL);
	(void)file_storage_init(&files, identity);
	return br_open_storage(out, &files.storage, on_event, NULL);
}

int main(int argc, char **argv)
{
	char line[4096];
	struct br *br;

	setvbuf(stdin, NULL, _IONBF, 0);
	setvbuf(stdout, NULL, _IOLBF, 0);
	if (argc != 5 || open_client(&br, argv[3]) != BR_OK)
		return 2;
	for (;;) {
		struct pollfd inputs[] = {
			{.fd = 0, .events = POLLIN}, {.fd = br_fd(br), .events = POLLIN}};
		if (poll(inputs, 2, br_process(br)) <= 0 || inputs[0].revents == 0)
			continue;
		if (fgets(line, sizeof(line), stdin) == NULL)
			break;
		if (obey(br, line) != BR_OK)
			fprintf(stderr, "%s: %s\n", line, br_error(br));
	}
	br_close(br);
	return 0;
}
