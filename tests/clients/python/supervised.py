"""The worker of ../supervised_workers.py. It uses asyncio if the variable ASYNCIO is set."""
import asyncio
import gc
import os
import sys
import time

import tidelock

OPTIONS = {"timeout": int(sys.argv[2]) / 1000} if sys.argv[2:] else {}


def handle(job):
    name = job.data.split()[0].decode()
    if name == "throw":
        raise ValueError("bad \x1b item")
    if name == "kill":
        os._exit(9)
    if name == "hang":
        time.sleep(86400)
    if name == "memory":
        gc.collect()
        with open("/proc/self/statm") as pages:
            name += " %d" % (int(pages.read().split()[1]) * os.sysconf("SC_PAGE_SIZE"))
    os.write(1, name.encode() + b"\n")  # one write, because the workers share their output


async def handle_async(job):
    if job.data.startswith(b"hang"):
        await asyncio.sleep(86400)
    handle(job)


async def main():
    async with tidelock.AsyncClient() as client:
        await client.queue(sys.argv[1]).work(handle_async, **OPTIONS)


if os.environ.get("ASYNCIO"):
    asyncio.run(main())
else:
    tidelock.Client().queue(sys.argv[1]).work(handle, **OPTIONS)
