"""The protocol without I/O, shared by the blocking client and the asyncio client.

`engine.Engine` is the entry point. A driver passes it received bytes and calls `poll` when a timer
is due. The driver sends the bytes that the engine produces, and opens the connections that it
requests. Only one thread may use an engine, so nothing here takes a lock.
"""
