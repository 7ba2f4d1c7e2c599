# shellcheck shell=bash
# Bash completion for tidelock. The program itself computes the candidates.
# To enable it now: source <(tidelock completion bash)

_tidelock() {
    local rest=${COMP_LINE:0:COMP_POINT} part blanks front="" i line mode
    local -a words=() lines

    # Bash also splits words at ":" and "=". Rejoin the parts that no space separates.
    for ((i = 0; i <= COMP_CWORD; i++)); do
        blanks=${rest%%[![:space:]]*}
        rest=${rest#"$blanks"}
        part=${COMP_WORDS[i]}
        ((i < COMP_CWORD)) || part=$rest
        rest=${rest#"$part"}
        if ((i == 0)) || [[ -n $blanks ]]; then
            words+=("$part")
            front=""
        else
            front=${words[-1]}
            words[-1]+=$part
        fi
    done

    [[ $part != [:=] ]] || front=${words[-1]}

    COMPREPLY=()
    mapfile -t lines < <("${words[0]/#\~/$HOME}" completion bash -- "${words[@]:1}" 2>/dev/null)
    mode=${lines[0]-}
    case $mode in
    files) compopt -o default ;;
    programs) mapfile -t COMPREPLY < <(compgen -c -- "$part") ;;
    *)
        for line in "${lines[@]:1}"; do
            line=${line%%$'\t'*}
            # After an opening quote, bash inserts the text as it is.
            [[ ${words[-1]} == \'* ]] || printf -v line %q "$line"
            COMPREPLY+=("${line#"$front"}")
        done
        ;;
    esac
    [[ $mode != goes-on ]] || compopt -o nospace
}

complete -F _tidelock tidelock
