#!/bin/sh
# protocol_page.sh -- the messages in clients/WRITING.md are real; see
# conversation.py.
exec python3 -B "$(dirname "$0")/../../clients/conversation.py"
