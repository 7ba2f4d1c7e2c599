#!/bin/sh
# Prints the failed rules, the reasons for skips and one line of totals, from the files that exec.sh
# has left in DIR. Exits with 1 if a test has failed.
#   sh tests/lib/summary.sh DIR
exec awk '
    function end_file() {
        if (file == "") return
        if (planned != seen) problem = "planned " planned " rules and ran " seen
        if (status != 0) problem = "exited with " status
        if (problem != "" && file_failed == 0) {
            print file ": " problem
            for (i = (lines > 12 ? lines - 11 : 1); i <= lines; i++) print file ": " last[i % 12]
            failed++
        }
    }
    FNR == 1 {
        end_file()
        file = $2; status = $3; problem = ""; planned = "no"; seen = file_failed = shown = lines = 0
        next
    }
    { last[++lines % 12] = substr($0, 1, 300) }
    /^1\.\.[0-9]+/ { planned = substr($1, 4) + 0 }
    /^(not )?ok( |$)/ { seen++; shown = 0 }
    /^not ok/ { failed++; if (++file_failed <= 3) shown = 40 }
    shown > 0 && !/^#[ ~^]*$/ { shown--; print file ": " substr($0, 1, 300) }
    /^(ok|1\.\.0).*# SKIP/ {
        reason = $0
        sub(/.*# SKIP */, "", reason)
        skips[file ": " reason]++
        skipped++
        next
    }
    /^ok( |$)/ { passed++ }
    END {
        end_file()
        fflush()
        for (why in skips) print "skipped " skips[why] " in " why | "sort -k 4"
        close("sort -k 4")
        printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped
        exit failed > 0
    }' "$1"/*
