# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash disable=SC2154
# A machine at 11.0.0.1 that runs its own systemd in a container, and a client at 11.0.0.2. The test defines $work, $root, $keep
# and $net.

container_options=(--quiet --directory="$root" --register=no --keep-unit --machine="$net" --console=pipe --bind="$keep/archives:/var/cache/apt/archives")

start() {
	systemd-nspawn "${container_options[@]}" --boot --network-namespace-path=/run/netns/$net-relay \
		--capability=all --system-call-filter='bpf perf_event_open' </dev/null >"$work/console" 2>&1 &
	container=$!
	local i
	for ((i = 0; i < 300; i++)); do
		init=$(pgrep -P $container -x systemd) && [ -S "/proc/$init/root/run/systemd/private" ] && break
		kill -0 $container 2>/dev/null || fail "the container did not start: $(cat "$work/console")"
		sleep 0.1
	done
	inside systemctl is-system-running --wait >/dev/null || true
	# As on a machine of its own, of which the container is to change the network's settings only.
	inside mount --bind /proc/sys/net /proc/sys/net
	inside mount -o remount,bind,rw /proc/sys/net
	inside mount -t bpf bpf /sys/fs/bpf
}
inside() {
	nsenter -t "$init" -a -- env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive "$@"
}
client() { ip netns exec $net-client env -i PATH="$PATH" timeout 60 "$@"; }
stop() {
	[ -n "$container" ] || return 0
	kill $container 2>/dev/null || true # it shuts the machine down
	local i
	for ((i = 0; i < 300; i++)); do
		kill -0 $container 2>/dev/null || break
		sleep 0.1
	done
	kill -9 $container 2>/dev/null || true
	container=
}
apt() { # ARGUMENT...: apt-get in the container
	inside apt-get -qq -y "$@" >"$work/apt" 2>&1 || fail "apt-get $*: $(tail -n 30 "$work/apt")"
	! grep -iE '^(W|E): |warning|could not' "$work/apt" | grep -v 'sandboxed as root' || fail "apt-get $* complains"
}

make_network() {
	ip netns add $net-relay
	ip netns add $net-client
	ip link add eth0 netns $net-relay type veth peer name client0 netns $net-client
	ip -n $net-relay address add 11.0.0.1/24 dev eth0
	ip -n $net-client address add 11.0.0.2/24 dev client0
	for end in "relay lo" "relay eth0" "client lo" "client client0"; do ip -n $net-${end% *} link set "${end#* }" up; done
	ip -n $net-relay route add default via 11.0.0.2
}
