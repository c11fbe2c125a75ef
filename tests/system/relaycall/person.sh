# shellcheck shell=bash disable=SC2034 # those that source it read what is set here
# SPDX-License-Identifier: BSD-3-Clause
# For tests that use a program as a person without a network does. They source this file with the
# program's name, and get an empty home in $dir, which goes with the test:
#
#     . "$(dirname "$0")/person.sh" relaycall    # $RELAYCALL or build/bin/relaycall, in $program
#     expect 2 "no verb given"                   # exit code, words in the output, arguments
#     exit $failed
set -u
cd "$(dirname "${BASH_SOURCE[0]}")/../../.." || exit 1
name=$1
elsewhere=${name^^}
program=$(realpath "${!elsewhere:-build/bin/$name}")
[ -x "$program" ] || { echo "$program is not built: make build"; exit 1; }
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
export HOME=$dir/home
unset XDG_CONFIG_HOME
umask 022
failed=0

wrong() {
	echo "$*"
	failed=1
}

# Standard output and standard error together must hold the words.
expect() {
	local code=$1 words=$2 status
	shift 2
	output=$(timeout 20 "$program" "$@" 2>&1 </dev/null)
	status=$?
	if [ $status != "$code" ] || [[ $output != *"$words"* ]]; then
		wrong "$name $*: expected exit $code and \"$words\", got exit $status and: ${output:0:2000}"
	fi
}
