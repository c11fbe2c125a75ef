# SPDX-License-Identifier: BSD-3-Clause
# bash completion for relayctl(8). `relayctl --complete WORD...` prints what may follow the words.

_relayctl() {
	local word=${COMP_WORDS[COMP_CWORD]} offer offers=' ' paths=()

	for offer in $("${COMP_WORDS[0]}" --complete "${COMP_WORDS[@]:1:COMP_CWORD-1}" 2>/dev/null | tr -d '[].'); do
		case $offer in
		*FILE | OUT | CHAIN) paths=(-f) ;;
		FOLDER) paths=(-d) ;;
		INTERFACE) offers+="$(cd /sys/class/net && echo *) " ;;
		[[:upper:]]*) ;;
		# Options are offered when asked for; otherwise they would hide the verbs.
		-*) [[ $word != -* || $offers == *" $offer "* ]] || offers+="$offer " ;;
		*) [[ $offers == *" $offer "* ]] || offers+="$offer " ;;
		esac
	done
	((${#paths[@]} == 0)) || compopt -o filenames 2>/dev/null
	mapfile -t COMPREPLY < <(compgen "${paths[@]}" -W "$offers" -- "$word")
}
complete -F _relayctl relayctl
