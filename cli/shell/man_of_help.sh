#!/bin/sh
# man_of_help.sh PROGRAM -- generates the manual page tidelockd(8) from `tidelockd --help`.
set -eu
"$1" --help | awk '
    function text(line) { gsub(/\\/, "\\e", line); gsub(/-/, "\\-", line); sub(/^[.]/, "\\\\\\&.", line); return line }
    BEGIN {
        print ".TH TIDELOCKD 8 \"\" \"Tidelock\" \"Tidelock\""
        print ".SH NAME\ntidelockd \\- server of a Tidelock cluster\n.SH SYNOPSIS\n.nf"
    }
    /^Flags/ {
        print ".fi\n.SH DESCRIPTION\nRun one tidelockd process on each machine of the cluster. Configure it with"
        print "flags, or with a file that uses the flag names as keys."
        print ".SH FLAGS AND KEYS"
        flags = 1
        next
    }
    flags && /^  --/ {
        name = $1
        sub(/^  --[a-z-]+ */, "")
        print ".TP\n\\fB" text(name) "\\fR"
    }
    flags { sub(/^ +/, "") }
    NF > 0 { sub(/^Usage: /, "       "); print text(flags ? $0 : substr($0, 8)) }
    END {
        print ".SH FILES\n.TP\n/etc/tidelock/tidelockd.conf\nthe configuration that the service reads"
        print ".SH SEE ALSO\n.BR tidelock (1)"
    }'
