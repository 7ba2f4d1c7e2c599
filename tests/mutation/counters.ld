/* Collects the gcov counters of one object file in one section: see counters.c. */
SECTIONS { gcov_counters 0 : { *(.bss.__gcov0.*) } }
