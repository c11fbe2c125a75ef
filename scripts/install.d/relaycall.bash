# SPDX-License-Identifier: BSD-3-Clause
# bash completion for relaycall(1).

_relaycall() {
	local word=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD - 1]} verb='' i operands=0
	local verbs='id contacts name devices call answer room listen send mail sent wake lan token netcheck'
	COMPREPLY=()

	_relaycall_files() {
		compopt -o filenames 2>/dev/null
		mapfile -t COMPREPLY < <(compgen "$1" -- "$word")
	}

	# Not by compgen -W, which would expand what is in a name.
	_relaycall_names() {
		local name
		while read -r name _; do
			[[ $name != "$word"* ]] || COMPREPLY+=("$(printf %q "$name")")
		done < <("${COMP_WORDS[0]}" contacts list 2>/dev/null)
	}

	# Words that are the value of an option.
	case $previous in
	--in)
		_relaycall_files -f
		mapfile -t -O ${#COMPREPLY[@]} COMPREPLY < <(compgen -W 'tone speech silence' -- "$word")
		return
		;;
	--cover)
		mapfile -t COMPREPLY < <(compgen -W 'always call' -- "$word")
		return
		;;
	--identity | --tokens | --qr-file | --out | --stats)
		_relaycall_files -f
		return
		;;
	--dir)
		_relaycall_files -d
		return
		;;
	--app | --stun | --relay | --relay-key | --second-relay | --second-relay-key | --limit | --text | --timeout | --epoch | --device | --relay-after | --probe-rate | --duration) return ;;
	esac

	for ((i = 1; i < COMP_CWORD; i++)); do
		case ${COMP_WORDS[i]} in
		--app | --identity | --tokens | --dir | --relay | --relay-key | --second-relay | --second-relay-key | --qr-file | --limit | --text | --timeout | --epoch | \
			--in | --out | --stun | --stats | --cover | --cover-interval | --device | --relay-after | --probe-rate | --duration) ((i++)) ;;
		-*) ;;
		*)
			if [[ -z $verb ]]; then
				verb=${COMP_WORDS[i]}
			else
				operands=$((operands + 1))
			fi
			;;
		esac
	done

	local talking='--in --out --device --muted --relay-only --no-lan --borrow --no-port-mapping --relay-after --no-search --stun --prove-address --quic --probe-rate --duration --hangup-at-end --stats -v --verbose --tokens --epoch'
	local options='--identity -j --json -h --help --version'
	case $verb in
	'') options+=" $verbs" ;;
	id) options+=' --app --relay --relay-key --second-relay --second-relay-key --no-second-relay --nearest --qr --qr-file --fingerprint' ;;
	contacts)
		[[ $operands -gt 0 || $word == -* ]] || options='list add accept show remove privacy hide unhide cover uncover block unblock blocked'
		[[ $operands -ne 2 || ${COMP_WORDS[COMP_CWORD - 2]} != privacy ]] || options='direct relay hidden'
		if [[ $operands -eq 1 && $word != -* ]]; then
			_relaycall_names
			return
		fi
		;;
	name)
		options+=' --timeout --tokens --epoch'
		[[ $operands -gt 0 || $word == -* ]] || options='claim give release find'
		;;
	call)
		options+=" $talking --hidden --cover --timeout"
		if [[ $word != -* && $operands -eq 0 ]]; then
			_relaycall_names
			return
		fi
		;;
	answer) options+=" $talking --relay --relay-key --cover --lend --auto --ask --known --direct-strangers --once --silent" ;;
	room)
		options+=' --in --out --device --duration --hangup-at-end --auto --known --muted --hidden --borrow --timeout --tokens --epoch'
		[[ $operands -gt 0 || $word == -* ]] || options='list new show invite admit exclude members add remove join'
		if [[ $operands -eq 2 && $word != -* && ${COMP_WORDS[COMP_CWORD - 2]} =~ ^(invite|admit|exclude)$ ]]; then
			_relaycall_names
			return
		fi
		;;
	listen) options+=' --relay --relay-key --dir --limit --ask --known --post-quantum --cover --cover-interval --no-lan --lend --borrow --once --silent --tokens --epoch' ;;
	send)
		options+=' --text --now --later --queue --by-address --post-quantum --no-lan --borrow --hidden --cover --timeout --tokens --epoch'
		if [[ $word != -* && $operands -ge 1 ]]; then
			_relaycall_files -f
			return
		elif [[ $word != -* && $operands -eq 0 ]]; then
			_relaycall_names
			return
		fi
		;;
	mail) options+=' --relay --relay-key --dir --limit --known --timeout --tokens --epoch' ;;
	devices)
		options+=' --timeout --tokens --epoch'
		[[ $operands -gt 0 || $word == -* ]] || options='list join check add remove'
		;;
	wake)
		options+=' --dir --limit --known --timeout --tokens --epoch'
		[[ $operands -gt 0 || $word == -* ]] || options='key on push off'
		if [[ $operands -eq 1 && $word != -* ]]; then
			_relaycall_files -f
			return
		fi
		;;
	lan)
		options+=' --timeout'
		[[ $operands -gt 0 || $word == -* ]] || options='on off lend'
		;;
	netcheck) options+=' --long' ;;
	token)
		if [[ $operands -eq 0 ]]; then
			options='request take count'
		elif [[ $word != -* ]]; then
			_relaycall_files -f
			return
		else
			options+=' --relay-key'
		fi
		;;
	esac
	# Options are offered when asked for; otherwise they would hide the verbs.
	[[ $word == -* || -n $verb ]] || options=$verbs
	mapfile -t COMPREPLY < <(compgen -W "$options" -- "$word")
}
complete -F _relaycall relaycall
