# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash disable=SC2154
# A Ceph at 11.0.0.2, in the client's network. The test defines $work, $net and the function `inside`.

ceph=
start_ceph() { # $work/ceph.conf is then the file for [store] rados, and the pool is "site"
	ip netns exec "$net-client" python3 tests/system/fixtures/ceph.py 11.0.0.2 1 "$work/ceph.conf" &
	ceph=$!
	wait_for 180 test -e "$work/ceph.conf" || fail "Ceph does not start"
}
stop_ceph() {
	[ -n "$ceph" ] || return 0
	kill "$ceph" && wait "$ceph"
	ceph=
}

store_says() { inside relayctl store 2>&1 | grep "$1" >/dev/null; }
moves_into_ceph() {
	wait_for 60 store_says 'relayctl store move' || fail "the relay does not ask for the move: $(inside relayctl store 2>&1)"
	inside relayctl store move >"$work/moved" 2>&1 || fail "relayctl store move: $(cat "$work/moved")"
	wait_for 60 store_says 'takes letters' || fail "after the move: $(inside relayctl store 2>&1)"
	say "the store is in Ceph"
}
