#!/bin/sh
# web_frameworks.sh -- one line locks a whole request in FastAPI, Django and Express.
exec "$(dirname "$0")/../../clients/integrations/web/run"
