# Fish completion for tidelock. The program itself computes the candidates.
# To enable it now: tidelock completion fish | source

function __tidelock_complete
    set -l words (commandline -opc)
    set -l given (commandline -ct)
    set -l lines ($words[1] completion fish -- $words[2..-1] "$given" 2>/dev/null)
    switch "$lines[1]"
        case files
            __fish_complete_path $given
        case programs
            __fish_complete_command
        case '*'
            printf '%s\n' $lines[2..-1]
    end
end

complete -c tidelock -f -a '(__tidelock_complete)'
