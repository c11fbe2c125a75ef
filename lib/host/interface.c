// SPDX-License-Identifier: BSD-3-Clause
// Interface ioctls; see interface.h.

#include "lib/host/interface.h"

#include "lib/host/ethtool.h"
#include "lib/host/interface_link.h"

#include <linux/ethtool.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <errno.h>
#include <string.h>
#include <unistd.h>

// 0 or -errno; request carries what goes in and comes out.
static int ask(const char *name, unsigned long code, struct ifreq *request)
{
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -errno;
	strncpy(request->ifr_name, name, IFNAMSIZ - 1);
	request->ifr_name[IFNAMSIZ - 1] = '\0';
	int result = ioctl(fd, code, request) < 0 ? -errno : 0;
	close(fd);
	return result;
}

int interface_link_facts(const char *name, struct interface_facts *out)
{
	struct interface_facts master, above;
	uint32_t index;
	int result = interface_link_ask(name, 0, out, &index);
	if (result || !index)
		return result;
	result = interface_link_ask("", index, &master, &index);
	if (result)
		return result;
	const bool stacked = index && interface_link_ask("", index, &above, &index) == 0;
	interface_set_master(out, &master, stacked ? &above : NULL);
	return 0;
}

int interface_facts(const char *name, struct interface_facts *out)
{
	const int result = interface_link_facts(name, out);
	if (result == 0)
		ethtool_read(out);
	return result;
}

int interface_index(const char *name)
{
	struct ifreq request = {0};
	int result = ask(name, SIOCGIFINDEX, &request);
	return result ? result : request.ifr_ifindex;
}

uint32_t interface_mtu(const char *name)
{
	struct ifreq request = {0};
	return ask(name, SIOCGIFMTU, &request) == 0 ? (uint32_t)request.ifr_mtu : 0;
}

bool interface_has_carrier(const char *name)
{
	struct ifreq request = {0};
	return ask(name, SIOCGIFFLAGS, &request) == 0 && request.ifr_flags & IFF_RUNNING;
}

int interface_set_mac(const char *name, const uint8_t mac[static 6])
{
	struct ifreq request = {0};
	request.ifr_hwaddr.sa_family = ARPHRD_ETHER;
	memcpy(request.ifr_hwaddr.sa_data, mac, 6);
	return ask(name, SIOCSIFHWADDR, &request);
}

int interface_set_mtu(const char *name, uint16_t mtu)
{
	struct ifreq request = {.ifr_mtu = mtu};
	return ask(name, SIOCSIFMTU, &request);
}

int interface_set_up(const char *name)
{
	struct ifreq request = {0};
	int result = ask(name, SIOCGIFFLAGS, &request);
	if (result)
		return result;
	request.ifr_flags = (short)(request.ifr_flags | IFF_UP);
	return ask(name, SIOCSIFFLAGS, &request);
}

int interface_keep_vlan_tags(const char *name)
{
	struct ethtool_value flags = {.cmd = ETHTOOL_GFLAGS};
	const int result = ethtool_ask(name, &flags);
	if (result || !(flags.data & ETH_FLAG_RXVLAN))
		return result;
	flags = (struct ethtool_value){ETHTOOL_SFLAGS, flags.data & ~(uint32_t)ETH_FLAG_RXVLAN};
	return ethtool_ask(name, &flags);
}
