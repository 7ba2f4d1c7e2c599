#!/bin/sh
# protocol_page.sh -- docs/clients/writing-a-client.md shows what is said; see conversation.py.
exec python3 -B "$(dirname "$0")/../../clients/conversation.py"
