#!/bin/sh
# `tidelock cert new` writes files that openssl accepts, keeps keys private, and overwrites
# nothing.
set -u
tidelock=${TIDELOCK_BUILD:?set it to the build directory}/bin/tidelock
# shellcheck source=tests/lib/tap.sh
. "$(dirname "$0")/../../lib/tap.sh"
cd "$dir" || exit 1

modes() { # FILE WANTED
    [ "$(stat -c %a "$1")" = "$2" ]
}

status() { # WANTED COMMAND...
    want=$1
    shift
    "$@"
    [ $? -eq "$want" ]
}

is_there_alone() { # only the existing file is there
    [ "$(ls half)" = server.pem ] && [ ! -s half/server.pem ]
}

umask 000
try the_files_are_made "$tidelock" cert new prod
finds_nothing no_key_is_printed "$(grep PRIVATE out)"
try the_servers_file_is_for_one_user modes server.pem 600
try and_so_is_the_key_of_the_ca modes ca.key 600
try openssl_takes_the_certificate openssl verify -x509_strict -purpose sslserver -CAfile ca.pem server.pem
try also_for_a_server_that_dials openssl verify -x509_strict -purpose sslclient -CAfile ca.pem server.pem
try it_names_its_role sh -c 'openssl x509 -in server.pem -noout -ext subjectAltName | grep -q "URI:tidelock:server:prod$"'
try it_has_no_end sh -c 'openssl x509 -in server.pem -noout -enddate | grep -q 9999'
cp server.pem before
try another_run_writes_over_nothing status 5 "$tidelock" cert new prod
try and_what_was_there_is_as_it_was cmp before server.pem
mkdir half && : >half/server.pem
try where_one_is_there_none_is_made sh -c "cd half && ! '$tidelock' cert new prod"
try and_nothing_is_left_behind is_there_alone
try a_name_with_a_blank_is_refused status 2 "$tidelock" cert new "my cluster"
try a_server_gets_a_certificate_of_its_own "$tidelock" cert issue db1.example 10.0.0.1
try that_file_is_for_one_user modes db1.example.pem 600
try it_is_valid_for_its_host_name openssl verify -x509_strict -CAfile ca.pem -verify_hostname db1.example db1.example.pem
try it_is_valid_for_its_address openssl verify -CAfile ca.pem -verify_ip 10.0.0.1 db1.example.pem
try it_has_the_role_of_a_server sh -c "'$tidelock' cert show db1.example.pem | grep -q ' tidelock:server:prod '"
try a_host_with_a_port_is_refused status 2 "$tidelock" cert issue db2:7400
try issuing_needs_the_key_of_the_ca status 1 sh -c "cd half && '$tidelock' cert issue db2"
mkdir hosts && cd hosts || exit 1
try a_new_cluster_rejects_a_host_with_a_port status 2 "$tidelock" cert new prod db1:2181
try a_new_cluster_can_list_its_hosts "$tidelock" cert new prod db1.example 10.0.0.2
try the_shared_file_has_the_name openssl verify -x509_strict -CAfile ca.pem -verify_hostname db1.example server.pem
try the_shared_file_has_the_address openssl verify -CAfile ca.pem -verify_ip 10.0.0.2 server.pem
try the_cluster_name_is_not_a_host status 2 openssl verify -CAfile ca.pem -verify_hostname prod server.pem
finish
