// SPDX-License-Identifier: BSD-3-Clause
// The loader on real interfaces: what it finds on them, what it removes and what it leaves, and the
// tc program under frames that come in from a wire. Needs root. Each test has a network namespace
// of its own, with
//
//     wire ==veth== port        nothing but the test sends into `wire`; programs sit on `port`
//
// and the process a mount namespace, for the BPF file system that libxdp's dispatcher wants.

#include "ebpf/program.h"
#include "tests/unit/fixtures/steer_frames.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_link.h>
#include <linux/if_packet.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>
#include <xdp/libxdp.h>

#define PORT "port"

static void command(const char *line)
{
	if (system(line) != 0)
		fail_msg("failed: %s", line);
}

static int network_make(void **state)
{
	(void)state;
	if (unshare(CLONE_NEWNET))
		return -1;
	command("sysctl -qw net.ipv6.conf.default.disable_ipv6=1");
	command("ip link add wire type veth peer name " PORT);
	command("ip link set wire up && ip link set " PORT " up");
	// Until the kernel has noticed the carrier, it throws away what is sent into `wire`.
	for (int i = 0; i < 500; i++) {
		if (!system("ip link show wire | grep -q 'state UP'"))
			return 0;
		nanosleep(&(struct timespec){.tv_nsec = 10 * 1000 * 1000}, NULL);
	}
	return -1;
}

static int mounts_make(void **state)
{
	(void)state;
	if (unshare(CLONE_NEWNS) || mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL))
		return -1;
	// Once: libxdp remembers the folder that it has made there.
	return mount("bpf", "/sys/fs/bpf", "bpf", 0, NULL);
}

static char foreign[STEER_NAME_SIZE];

static struct steer_config config_one(enum who who)
{
	return (struct steer_config){
		.addresses = {address_of(who, 4), address_of(who, 6)},
		.address_count = 2,
		.listen_port = LISTEN,
		.relay_first = FIRST,
		.relay_last = LAST,
	};
}

static uint32_t attached_id(void)
{
	uint32_t id = 0;

	assert_return_code(bpf_xdp_query_id((int)if_nametoindex(PORT), 0, &id), 0);
	return id;
}

// ---- the relay, as far as the kernel sees it: its program and its socket ----

struct relay {
	struct steer_kept kept;
	struct steer_handles handles;
	int socket;
};

static struct relay relay_load(bool xdp)
{
	const struct steer_config config = config_one(OURS);
	struct relay relay = {.socket = -1};

	assert_int_equal(steer_load(xdp, &config, &relay.handles, &relay.kept), 0);
	return relay;
}

static struct relay relay_start(uint32_t queue)
{
	struct relay relay = relay_load(true);

	assert_int_not_equal(attached_id(), relay.kept.id);
	assert_return_code(steer_attach(PORT, &relay.kept, foreign), 0);
	assert_int_equal(attached_id(), relay.kept.id);
	relay.socket = steer_idle_socket();
	assert_int_equal(steer_add_socket(&relay.kept, queue, relay.socket), 0);
	return relay;
}

// What SIGKILL does: descriptors are closed, attachments stay.
static void relay_kill(struct relay *relay)
{
	if (relay->socket >= 0)
		close(relay->socket);
	steer_handles_close(&relay->handles);
	steer_kept_close(&relay->kept);
}

// A program that is not ours: XDP_PASS or TC_ACT_UNSPEC.
static int foreign_load(enum bpf_prog_type type, const char *name)
{
	const struct bpf_insn pass[] = {
		{.code = BPF_ALU64 | BPF_MOV | BPF_K, .imm = type == BPF_PROG_TYPE_XDP ? 2 : -1},
		{.code = BPF_JMP | BPF_EXIT},
	};
	int fd = bpf_prog_load(type, name, "Dual BSD/GPL", pass, 2, NULL);

	assert_true(fd >= 0);
	return fd;
}

// ---- XDP ----

static void an_empty_interface_gets_the_program_once(void **)
{
	struct relay relay = relay_load(true);

	assert_int_equal(steer_take_over(PORT, &relay.kept, foreign), 0);
	assert_int_equal(attached_id(), 0);
	assert_int_equal(steer_attach(PORT, &relay.kept, foreign), 1);
	assert_int_equal(steer_attach(PORT, &relay.kept, foreign), 0);
	assert_int_equal(attached_id(), relay.kept.id);
	steer_detach(PORT, &relay.kept);
	assert_int_equal(attached_id(), 0);
	assert_int_equal(steer_take_over("nothere", &relay.kept, foreign), -ENODEV);
	assert_int_equal(steer_attach("nothere", &relay.kept, foreign), -ENODEV);
	assert_int_equal(steer_tc_attach("nothere", &relay.kept, foreign), -ENODEV);
	relay_kill(&relay);
}

static void a_killed_relays_program_is_replaced_or_removed(void **)
{
	struct relay relay = relay_start(0), next = relay_load(true);

	relay_kill(&relay);
	assert_int_equal(steer_take_over(PORT, &next.kept, foreign), 0);
	assert_string_equal(foreign, "");
	assert_int_equal(attached_id(), next.kept.id);
	relay_kill(&next);
	steer_detach(PORT, &STEER_KEPT_NONE);
	assert_int_equal(attached_id(), 0);
}

static bool map_exists(uint32_t id)
{
	const int fd = bpf_map_get_fd_by_id(id);

	return fd >= 0 && close(fd) == 0;
}

static void a_killed_relays_maps_are_freed(void **)
{
	static const char *const names[] = {STEER_PORTS_MAP, STEER_RULES4_MAP, STEER_RULES6_MAP,
		STEER_BUDGETS_MAP, STEER_GUARD_MAP};
	constexpr size_t count = sizeof(names) / sizeof(*names);
	struct relay relay = relay_start(0);
	struct bpf_map_info maps[count] = {};

	for (size_t i = 0; i < count; i++) {
		const int fd = steer_map_find(relay.kept.program, names[i]);
		uint32_t size = sizeof(maps[i]);
		assert_return_code(bpf_obj_get_info_by_fd(fd, &maps[i], &size), 0);
		close(fd);
		assert_true(map_exists(maps[i].id));
	}
	relay_kill(&relay);
	for (size_t i = 0; i < count; i++)
		for (int tries = 0; map_exists(maps[i].id); tries++) {
			if (tries == 3000)
				fail_msg("the map %s has stayed", names[i]);
			nanosleep(&(struct timespec){.tv_nsec = 10 * 1000 * 1000}, NULL);
		}
	assert_int_not_equal(attached_id(), 0);
}

static void a_generic_mode_program_gives_way_to_a_native_one(void **)
{
	const int ifindex = (int)if_nametoindex(PORT);
	struct relay relay = relay_load(true);
	uint32_t id = 0;

	assert_return_code(bpf_xdp_attach(ifindex, relay.kept.entry, XDP_FLAGS_SKB_MODE, NULL), 0);
	relay_kill(&relay);
	relay = relay_start(0);
	assert_return_code(bpf_xdp_query_id(ifindex, XDP_FLAGS_DRV_MODE, &id), 0);
	assert_int_equal(id, relay.kept.id);
	relay_kill(&relay);
}

// Each call leaves the attached program where it is.
static void is_refused(int error, const char *name)
{
	struct relay second = relay_load(true);
	const uint32_t id = attached_id();

	assert_int_equal(steer_take_over(PORT, &second.kept, foreign), error);
	assert_string_equal(foreign, name);
	assert_int_equal(steer_attach(PORT, &second.kept, foreign), error);
	assert_string_equal(foreign, name);
	steer_detach(PORT, &second.kept);
	assert_int_equal(attached_id(), id);
	relay_kill(&second);
}

static void a_living_relays_program_stays(void **)
{
	static const uint32_t queues[] = {0, 37, STEER_QUEUES_MAX - 1};

	for (size_t i = 0; i < sizeof(queues) / sizeof(queues[0]); i++) {
		struct relay relay = relay_start(queues[i]);
		is_refused(-EADDRINUSE, "");
		relay_kill(&relay);
	}
}

static void a_foreign_program_stays_and_is_named(void **)
{
	const int program = foreign_load(BPF_PROG_TYPE_XDP, "somebody_else");

	assert_return_code(
		bpf_xdp_attach((int)if_nametoindex(PORT), program, XDP_FLAGS_DRV_MODE, NULL), 0);
	is_refused(-EBUSY, "somebody_else");
	close(program);
}

static void a_program_in_a_dispatcher_stays_and_is_named(void **)
{
	// The one that libxdp gives AF_XDP sockets without a program of their own.
	struct xdp_program *theirs = xdp_program__find_file("xsk_def_xdp_prog.o", "xdp", NULL);

	assert_int_equal(libxdp_get_error(theirs), 0);
	assert_return_code(
		xdp_program__attach(theirs, (int)if_nametoindex(PORT), XDP_MODE_NATIVE, 0), 0);
	if (steer_program_is(attached_id(), "xdp_dispatcher", foreign) != 0) {
		xdp_program__close(theirs);
		print_message("libxdp's dispatcher does not load on this kernel\n");
		skip();
	}
	is_refused(-EBUSY, xdp_program__name(theirs));
	assert_return_code(mount("none", "/sys/fs/bpf", "tmpfs", 0, NULL), 0);
	is_refused(-EBUSY, "xdp_dispatcher");
	assert_return_code(umount("/sys/fs/bpf"), 0);
	xdp_program__close(theirs);
}

// ---- tc ----

static unsigned filters_attached(uint32_t *id)
{
	char line[256];
	unsigned count = 0;
	FILE *list = popen("tc filter show dev " PORT " ingress", "r");

	assert_non_null(list);
	while (fgets(line, sizeof(line), list)) {
		char *found = strstr(line, " id ");
		if (strstr(line, "direct-action") && found) {
			*id = (uint32_t)strtoul(found + 4, NULL, 10);
			count++;
		}
	}
	pclose(list);
	return count;
}

static void the_filter_takes_its_predecessors_place(void **)
{
	struct relay first = relay_load(false), second = relay_load(false);
	uint32_t id = 0;

	steer_tc_detach(PORT, &first.kept); // not even clsact
	assert_int_equal(steer_tc_attach(PORT, &first.kept, foreign), 1);
	assert_int_equal(steer_tc_attach(PORT, &first.kept, foreign), 0);
	assert_string_equal(foreign, "");
	assert_int_equal(filters_attached(&id), 1);
	assert_int_equal(id, first.kept.id);
	relay_kill(&first);
	assert_int_equal(steer_tc_attach(PORT, &second.kept, foreign), 1);
	assert_int_equal(filters_attached(&id), 1);
	assert_int_equal(id, second.kept.id);
	steer_tc_detach(PORT, &second.kept);
	assert_int_equal(filters_attached(&id), 0);
	relay_kill(&second);
}

static void a_foreign_filter_stays_and_is_named(void **state)
{
	struct relay relay = relay_load(false);
	uint32_t before = 0, after = 0;
	int program = foreign_load(BPF_PROG_TYPE_SCHED_CLS, "somebody_else");
	LIBBPF_OPTS(bpf_tc_hook, hook, .ifindex = (int)if_nametoindex(PORT),
		.attach_point = BPF_TC_INGRESS);
	LIBBPF_OPTS(bpf_tc_opts, opts, .handle = 1, .priority = 1, .prog_fd = program);

	(void)state;
	assert_return_code(bpf_tc_hook_create(&hook), 0);
	assert_return_code(bpf_tc_attach(&hook, &opts), 0);
	assert_int_equal(filters_attached(&before), 1);
	assert_int_equal(steer_tc_attach(PORT, &relay.kept, foreign), -EBUSY);
	assert_string_equal(foreign, "somebody_else");
	steer_tc_detach(PORT, &relay.kept);
	assert_int_equal(filters_attached(&after), 1);
	assert_int_equal(before, after);
	relay_kill(&relay);
	close(program);
}

// ---- frames from a wire ----

static const struct fixture *fixture_named(const char *name)
{
	for (int i = 0; i < FIXTURES; i++)
		if (!strcmp(fixtures[i].name, name))
			return &fixtures[i];
	fail_msg("no fixture %s", name);
	return NULL;
}

static void wire_send(const struct frame *frame)
{
	struct sockaddr_ll to = {
		.sll_family = AF_PACKET, .sll_ifindex = (int)if_nametoindex("wire")};
	int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);

	assert_true(fd >= 0);
	assert_int_equal(
		sendto(fd, frame->bytes, frame->length, 0, (struct sockaddr *)&to, sizeof(to)),
		frame->length);
	close(fd);
}

// Waits, 5 seconds at most, until this counter has this value.
static void counter_reaches(int counters, enum steer_counter counter, uint64_t value)
{
	uint64_t values[STEER_COUNTERS];

	for (int i = 0; i < 500; i++) {
		assert_return_code(steer_counters(counters, values), 0);
		if (values[counter] >= value)
			break;
		nanosleep(&(struct timespec){.tv_nsec = 10 * 1000 * 1000}, NULL);
	}
	if (values[counter] == value)
		return;
	for (enum steer_counter i = 0; i < STEER_COUNTERS; i++)
		print_message("%s %llu\n", steer_counter_name(i), (unsigned long long)values[i]);
	command("ip -s link");
	fail_msg("%s is not %llu", steer_counter_name(counter), (unsigned long long)value);
}

// On its way to tc the outermost tag has moved from the frame into the metadata.
static void tags_count_for_tc_wherever_they_are(void **state)
{
	struct relay relay = relay_load(false);
	assert_int_equal(steer_tc_attach(PORT, &relay.kept, foreign), 1);
	static const char *const names[] = {"v4 listen port", "v4 VLAN", "v4 QinQ", "v6 QinQ"};

	(void)state;
	for (unsigned i = 0; i < 4; i++) {
		struct frame frame = frame_of(fixture_named(names[i]));
		wire_send(&frame);
		counter_reaches(relay.handles.counters, STEER_TAKE_CLIENT, i + 1);
	}
	struct frame frame = frame_of(fixture_named("v4 three tags"));
	wire_send(&frame);
	counter_reaches(relay.handles.counters, STEER_PASS_TAGS, 1);
	counter_reaches(relay.handles.counters, STEER_TAKE_CLIENT, 4);
	relay_kill(&relay);
}

static void xdp_takes_frames_from_a_wire(void **state)
{
	struct relay relay = relay_start(0);
	struct frame ours = frame_of(fixture_named("v6 QinQ"));
	struct frame echo = frame_of(fixture_named("v4 echo request"));

	(void)state;
	wire_send(&ours);
	counter_reaches(relay.handles.counters, STEER_TAKE_CLIENT, 1);
	wire_send(&echo);
	counter_reaches(relay.handles.counters, STEER_PASS_ICMP, 1);
	close(relay.socket);
	relay.socket = -1;
	wire_send(&ours);
	counter_reaches(relay.handles.counters, STEER_PASS_NO_SOCKET, 1);
	relay_kill(&relay);
}

// A driver may map no more than the Ethernet header; a TAP told to does the same with what it is
// given in pieces.
static void tc_reads_headers_that_are_not_mapped(void **state)
{
	struct relay relay = relay_load(false);
	struct frame frame = frame_of(fixture_named("v6 packet too big in QinQ"));
	struct ifreq request = {
		.ifr_name = "pieces", .ifr_flags = IFF_TAP | IFF_NO_PI | IFF_NAPI | IFF_NAPI_FRAGS};
	struct iovec pieces[3] = {
		{frame.bytes, ETH_HLEN},
		{frame.bytes + ETH_HLEN, 20},
		{frame.bytes + ETH_HLEN + 20, frame.length - ETH_HLEN - 20},
	};
	int tap = open("/dev/net/tun", O_RDWR | O_CLOEXEC);

	(void)state;
	if (tap < 0) {
		print_message("a TAP interface cannot be made\n");
		skip();
	}
	assert_return_code(ioctl(tap, TUNSETIFF, &request), 0);
	command("ip link set pieces up");
	assert_int_equal(steer_tc_attach("pieces", &relay.kept, foreign), 1);
	assert_int_equal(writev(tap, pieces, 3), frame.length);
	counter_reaches(relay.handles.counters, STEER_TAKE_ICMP_ERROR, 1);
	counter_reaches(relay.handles.counters, STEER_PASS_MALFORMED, 0);
	relay_kill(&relay);
	close(tap);
}

#define NETWORK(test) cmocka_unit_test_setup(test, network_make)

int main(void)
{
	const struct CMUnitTest tests[] = {
		NETWORK(an_empty_interface_gets_the_program_once),
		NETWORK(a_killed_relays_program_is_replaced_or_removed),
		NETWORK(a_killed_relays_maps_are_freed),
		NETWORK(a_generic_mode_program_gives_way_to_a_native_one),
		NETWORK(a_living_relays_program_stays),
		NETWORK(a_foreign_program_stays_and_is_named),
		NETWORK(a_program_in_a_dispatcher_stays_and_is_named),
		NETWORK(the_filter_takes_its_predecessors_place),
		NETWORK(a_foreign_filter_stays_and_is_named),
		NETWORK(tags_count_for_tc_wherever_they_are),
		NETWORK(xdp_takes_frames_from_a_wire),
		NETWORK(tc_reads_headers_that_are_not_mapped),
	};

	if (geteuid() != 0) {
		puts("needs root to load BPF programs");
		return 77;
	}
	return cmocka_run_group_tests(tests, mounts_make, NULL);
}
