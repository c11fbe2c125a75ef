# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash disable=SC2154
# The clients of a container whose ports are published at 11.0.0.1. The test defines $work, and the functions `client`, `inside`
# and `healthy`.

# shellcheck source=tests/packages/letters.sh
. tests/packages/letters.sh

answers() { client curl -skf --http1.1 --max-time 5 -o /dev/null https://11.0.0.1/v1/node; }
serves() { # WHEN
	local options transport
	wait_for 300 healthy || fail "$1: not healthy: $(cat "$work/health")"
	wait_for 30 answers || fail "$1: relay-services does not answer by TLS"
	options=$(inside relayctl credential test | sed -n 's/^  turnutils_uclient //p')
	for transport in '' '-t -p 443'; do
		# shellcheck disable=SC2086
		client turnutils_uclient -c -n 20 -m 2 $options $transport >"$work/client" 2>&1 || true
		grep -q 'tot_send_msgs=40, tot_recv_msgs=40' "$work/client" || fail "$1: TURN $transport: $(tail -n 5 "$work/client")"
	done
	say "$1: TURN by UDP and TCP, and HTTPS"
}
