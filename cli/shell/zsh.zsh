#compdef tidelock
# Zsh completion for tidelock. The program itself computes the candidates.
# To enable it now, after compinit: source <(tidelock completion zsh)

_tidelock() {
    local -a lines found shown
    local line

    lines=("${(@f)$(${~words[1]} completion zsh -- "${(@Q)words[2,CURRENT-1]}" "${(Q)PREFIX}" 2>/dev/null)}")
    case $lines[1] in
    files) _files; return ;;
    programs) _command_names -e; return ;;
    esac
    for line in "${(@)lines[2,-1]}"; do
        found+=("${line%%$'\t'*}")
        shown+=("${line%%$'\t'*}${${line#*$'\t'}:+  -- ${line#*$'\t'}}")
    done
    (( $#found )) || return 1
    if [[ $lines[1] == goes-on ]]; then
        compadd -S '' -l -d shown -a found
    else
        compadd -l -d shown -a found
    fi
}

if [[ $funcstack[1] == _tidelock ]]; then
    _tidelock "$@" # loaded by its name, from $fpath
else
    compdef _tidelock tidelock
fi
