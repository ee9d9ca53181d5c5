# Completion of kv in fish. Install it with this command:
#   mkdir -p ~/.config/fish/completions && kv completion fish > ~/.config/fish/completions/kv.fish

# __kv_ask sets $__kv_words to the candidates. It fails if fish is to complete files.
function __kv_ask
    set -l words (commandline -opc)
    set -l part (commandline -ct | string unescape)
    set -l kv $words[1]
    if string match -qr '^(~|\$HOME)/' -- $kv
        set kv $HOME/(string split -m 1 / -- $kv)[2]
    end
    set -e words[1]
    set -g __kv_words
    type -q -- $kv; or return 0
    # The first line is "files" or "words".
    set -l found ($kv completion tab -- $words "$part" 2>/dev/null)
    test "$found[1]" = files; and return 1
    set -e found[1]
    if test -z "$part" # fish would not quote a ~ at the beginning of a word
        set found (string match -v -- '~*' $found)
    end
    set -g __kv_words $found
    return 0
end
complete -c kv -n __kv_ask -f -a '$__kv_words'
