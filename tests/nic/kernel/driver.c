// SPDX-License-Identifier: BSD-3-Clause
// Changes the kernel's answers, so that a program takes the veth or TAP eth0 for a NIC. It is
// preloaded as build/tests/driver.so, and acts while /sys shows eth0 under the first PCI address of
// bus.h. The driver has the name that /sys shows there. The veth's queues are its channels, so all
// programs see one state. It has no RSS table.
#include <bpf/libbpf.h>

#include <linux/ethtool.h>
#include <linux/rtnetlink.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define REAL(function) ((typeof(&(function)))dlsym(RTLD_NEXT, #function))
#define NAME           "eth0"
#define ADDRESS        "0000:ee:00.0"
#define DEVICE         "/sys/bus/pci/devices/" ADDRESS

constexpr int ENA_XDP_MAX_MTU = 3498;

// Writes the driver's name. Returns false if the kernel does not drive the NIC.
static bool read_driver(char name[static 32])
{
	char link[PATH_MAX] = "";
	const int before = errno;
	const bool driven = faccessat(AT_FDCWD, DEVICE "/net/" NAME, F_OK, 0) == 0 &&
			    readlink(DEVICE "/driver", link, sizeof(link) - 1) > 0;
	snprintf(name, 32, "%.31s", basename(link));
	errno = before;
	return driven;
}

static long ask(int fd, void *command)
{
	struct ifreq request = {.ifr_name = NAME, .ifr_data = command};
	return REAL(syscall)(SYS_ioctl, fd, SIOCETHTOOL, &request);
}

static bool has_xdp(void)
{
	uint32_t id = 0;
	return REAL(bpf_xdp_query_id)((int)if_nametoindex(NAME), 0, &id) == 0 && id != 0;
}

static long answer(int fd, void *command, const char *driver)
{
	struct ethtool_channels *channels = command;
	struct ethtool_drvinfo *info = command;
	if (channels->cmd == ETHTOOL_SCHANNELS) {
		if (strcmp(driver, "virtio_net") == 0 && has_xdp()) { // virtnet_set_channels
			errno = EINVAL;
			return -1;
		}
		struct ethtool_channels queues = {.cmd = ETHTOOL_SCHANNELS};
		queues.rx_count = queues.tx_count = channels->combined_count;
		return ask(fd, &queues);
	}
	const long result = ask(fd, command);
	if (result == 0 && channels->cmd == ETHTOOL_GCHANNELS) {
		const struct ethtool_channels queues = *channels;
		*channels = (struct ethtool_channels){.cmd = ETHTOOL_GCHANNELS,
			.max_combined = queues.max_rx,
			.combined_count = queues.rx_count};
	} else if (result == 0 && info->cmd == ETHTOOL_GDRVINFO) {
		snprintf(info->driver, sizeof(info->driver), "%s", driver);
		snprintf(info->bus_info, sizeof(info->bus_info), ADDRESS);
	}
	return result;
}

static long control(int fd, unsigned long number, struct ifreq *request)
{
	char driver[32];
	if (number == SIOCETHTOOL && strcmp(request->ifr_name, NAME) == 0 && read_driver(driver))
		return answer(fd, request->ifr_data, driver);
	return REAL(syscall)(SYS_ioctl, fd, number, request);
}

int ioctl(int fd, unsigned long request, ...)
{
	va_list arguments;
	va_start(arguments, request);
	void *argument = va_arg(arguments, void *);
	va_end(arguments);
	return (int)control(fd, request, argument);
}

// The dataplane has an ioctl of its own, which calls this.
long syscall(long sysno, ...)
{
	va_list arguments;
	va_start(arguments, sysno);
	void *a[6];
	for (size_t i = 0; i < 6; i++)
		a[i] = va_arg(arguments, void *);
	va_end(arguments);
	if (sysno == SYS_ioctl)
		return control((int)(long)a[0], (unsigned long)a[1], a[2]);
	return REAL(syscall)(sysno, a[0], a[1], a[2], a[3], a[4], a[5]);
}

// A NIC has no IFLA_LINKINFO.
static void hide_kind(void *datagram, size_t size, long length)
{
	char driver[32];
	for (struct nlmsghdr *message = datagram;
		length <= (long)size && NLMSG_OK(message, length) &&
		message->nlmsg_type == RTM_NEWLINK;
		message = NLMSG_NEXT(message, length)) {
		long left = (long)message->nlmsg_len - (long)NLMSG_SPACE(sizeof(struct ifinfomsg));
		bool is_nic = false;
		for (struct rtattr *part = IFLA_RTA(NLMSG_DATA(message)); RTA_OK(part, left);
			part = RTA_NEXT(part, left))
			if (part->rta_type == IFLA_IFNAME)
				is_nic = strcmp(RTA_DATA(part), NAME) == 0 && read_driver(driver);
			else if (is_nic && part->rta_type == IFLA_LINKINFO)
				part->rta_type = IFLA_UNSPEC;
	}
}

ssize_t recv(int fd, void *buf, size_t n, int flags)
{
	const long length = REAL(recv)(fd, buf, n, flags);
	hide_kind(buf, n, length);
	return length;
}

ssize_t recvmsg(int fd, struct msghdr *message, int flags)
{
	const long length = REAL(recvmsg)(fd, message, flags);
	if (message->msg_iovlen == 1)
		hide_kind(message->msg_iov->iov_base, message->msg_iov->iov_len, length);
	return length;
}

// Follows ena_xdp_allowed of Linux.
static bool ena_takes_xdp(void)
{
	struct ethtool_channels queues = {.cmd = ETHTOOL_GCHANNELS};
	struct ifreq request = {.ifr_name = NAME};
	const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	ask(fd, &queues);
	control(fd, SIOCGIFMTU, &request);
	close(fd);
	return request.ifr_mtu <= ENA_XDP_MAX_MTU && 2 * queues.rx_count <= queues.max_rx;
}

int bpf_xdp_attach(int ifindex, int prog_fd, __u32 flags, const struct bpf_xdp_attach_opts *opts)
{
	char driver[32];
	if (prog_fd < 0 || !read_driver(driver) || strcmp(driver, "ena") != 0 || ena_takes_xdp())
		return REAL(bpf_xdp_attach)(ifindex, prog_fd, flags, opts);
	errno = EINVAL;
	return -EINVAL;
}
