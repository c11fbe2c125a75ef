// SPDX-License-Identifier: BSD-3-Clause
// Changes the kernel's answers, so that a program sees a ConnectX in a bond. It is preloaded as
// build/tests/bond.so. ethtool shows the TAPs eth0 and eth1 as the functions of bus.h.
//
// For a kernel without bonds and VLANs, rtnetlink shows each bridge as a bond in the mode 802.3ad,
// and each macvlan as VLAN 7. The attributes are those of bond_fill_info, bond_fill_slave_info and
// vlan_fill_info.
#include <linux/ethtool.h>
#include <linux/if.h>
#include <linux/if_bonding.h>
#include <linux/rtnetlink.h>
#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static constexpr uint16_t AGGREGATOR = 1;
static constexpr uint16_t VLAN = 7;

// Each put function returns the end of the attribute that it has written at `at`.
static char *put(char *at, uint16_t type, const void *data, size_t size)
{
	const struct rtattr head = {(uint16_t)RTA_LENGTH(size), type};
	memcpy(at, &head, sizeof(head));
	memmove(at + sizeof(head), data, size);
	return at + RTA_SPACE(size);
}

static char *put_bond(char *at)
{
	char data[32], lacp[8];
	const uint8_t mode = BOND_MODE_8023AD;
	put(lacp, IFLA_BOND_AD_INFO_AGGREGATOR, &AGGREGATOR, sizeof(AGGREGATOR));
	char *end = put(data, IFLA_BOND_MODE, &mode, sizeof(mode));
	end = put(end, IFLA_BOND_AD_INFO, lacp, sizeof(lacp));
	at = put(at, IFLA_INFO_KIND, "bond", sizeof("bond"));
	return put(at, IFLA_INFO_DATA, data, (size_t)(end - data));
}

static char *put_member(char *at, bool has_link)
{
	char data[32];
	const uint8_t state = has_link ? BOND_STATE_ACTIVE : BOND_STATE_BACKUP;
	const uint8_t link = has_link ? BOND_LINK_UP : BOND_LINK_DOWN;
	char *end = put(data, IFLA_BOND_SLAVE_STATE, &state, sizeof(state));
	end = put(end, IFLA_BOND_SLAVE_MII_STATUS, &link, sizeof(link));
	end = put(end, IFLA_BOND_SLAVE_AD_AGGREGATOR_ID, &AGGREGATOR, sizeof(AGGREGATOR));
	at = put(at, IFLA_INFO_KIND, "tun", sizeof("tun"));
	at = put(at, IFLA_INFO_SLAVE_KIND, "bond", sizeof("bond"));
	return put(at, IFLA_INFO_SLAVE_DATA, data, (size_t)(end - data));
}

static char *put_vlan(char *at)
{
	char data[8];
	put(data, IFLA_VLAN_ID, &VLAN, sizeof(VLAN));
	at = put(at, IFLA_INFO_KIND, "vlan", sizeof("vlan"));
	return put(at, IFLA_INFO_DATA, data, sizeof(data));
}

static bool has(const struct rtattr *info, uint16_t type, const char *text)
{
	long left = (long)RTA_PAYLOAD(info);
	for (const struct rtattr *part = RTA_DATA(info); RTA_OK(part, left);
		part = RTA_NEXT(part, left))
		if (part->rta_type == type && strcmp(RTA_DATA(part), text) == 0)
			return true;
	return false;
}

// Overwrites IFLA_LINKINFO. The new content is shorter, and an attribute of type 0 fills the rest.
static void disguise_link(struct rtattr *info, bool has_link)
{
	char *at = RTA_DATA(info);
	const char *end = at + RTA_PAYLOAD(info);
	if (has(info, IFLA_INFO_KIND, "bridge"))
		at = put_bond(at);
	else if (has(info, IFLA_INFO_SLAVE_KIND, "bridge"))
		at = put_member(at, has_link);
	else if (has(info, IFLA_INFO_KIND, "macvlan"))
		at = put_vlan(at);
	else
		return;
	put(at, IFLA_INFO_UNSPEC, at + RTA_LENGTH(0), (size_t)(end - at) - RTA_LENGTH(0));
}

static void disguise(void *datagram, size_t size, long length)
{
	if (length > (long)size)
		return;
	for (struct nlmsghdr *message = datagram; NLMSG_OK(message, length);
		message = NLMSG_NEXT(message, length)) {
		struct ifinfomsg *link = NLMSG_DATA(message);
		if (message->nlmsg_type != RTM_NEWLINK)
			return;
		long left = (long)message->nlmsg_len - (long)NLMSG_SPACE(sizeof(*link));
		for (struct rtattr *part = IFLA_RTA(link); RTA_OK(part, left);
			part = RTA_NEXT(part, left))
			if (part->rta_type == IFLA_LINKINFO)
				disguise_link(part, link->ifi_flags & IFF_LOWER_UP);
	}
}

ssize_t recv(int fd, void *buf, size_t n, int flags)
{
	const long length = syscall(SYS_recvfrom, fd, buf, n, flags, nullptr, nullptr);
	disguise(buf, n, length);
	return length;
}

ssize_t recvmsg(int fd, struct msghdr *message, int flags)
{
	const long length = syscall(SYS_recvmsg, fd, message, flags);
	if (message->msg_iovlen == 1)
		disguise(message->msg_iov->iov_base, message->msg_iov->iov_len, length);
	return length;
}

int ioctl(int fd, unsigned long request, ...)
{
	va_list arguments;
	va_start(arguments, request);
	const struct ifreq *question = va_arg(arguments, void *);
	va_end(arguments);
	const int result = (int)syscall(SYS_ioctl, fd, request, question);
	if (result != 0 || request != SIOCETHTOOL || strncmp(question->ifr_name, "eth", 3) != 0)
		return result;
	struct ethtool_drvinfo *info = question->ifr_data;
	if (info->cmd == ETHTOOL_GDRVINFO) {
		snprintf(info->driver, sizeof(info->driver), "mlx5_core");
		snprintf(info->bus_info, sizeof(info->bus_info), "0000:ee:00.%c",
			question->ifr_name[3]);
	}
	return result;
}
