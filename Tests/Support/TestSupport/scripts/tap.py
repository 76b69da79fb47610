"""Forwards connections to a port of 127.0.0.1, and writes the server's bytes to standard error.

    tap.py OWN_PORT SERVER_PORT
"""

import asyncio
import os
import sys


async def copy(reader, writer, is_shown):
    try:
        while data := await reader.read(65536):
            if is_shown:
                os.write(2, data)
            writer.write(data)
            await writer.drain()
    finally:
        writer.close()


async def forward(from_client, to_client):
    from_server, to_server = await asyncio.open_connection("127.0.0.1", int(sys.argv[2]))
    await asyncio.gather(copy(from_client, to_server, False), copy(from_server, to_client, True))


async def main():
    server = await asyncio.start_server(forward, "127.0.0.1", int(sys.argv[1]))
    await server.serve_forever()


asyncio.run(main())
