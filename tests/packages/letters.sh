# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash disable=SC2154
# A letter at the relay 11.0.0.1. The test defines $work, and the functions `client` and `inside`.

as() { client build/bin/relaycall --identity "$work/$1" "${@:2}"; }

leave_letter() {
	local key name card
	key=$(inside relayctl -j status | sed -n 's/.*"relay_key": *"\([^"]*\)".*/\1/p')
	for name in alice bob; do card=$(as $name id --relay 11.0.0.1 --relay-key "$key" | grep -o 'blindrelay:[^ ]*'); done
	as bob mail
	as alice send "$card" --later --text 'kept in the volume'
}
fetch_letter() { [[ $(as bob mail) = *'kept in the volume'* ]] || fail "the letter is lost"; }
