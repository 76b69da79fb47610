"""A stand-in for Erlang's port mapper, for nodes that have the same name on different hosts, as on Kubernetes.

One epmd cannot hold a name twice, and a second one cannot share its port. This one tells the hosts apart by the loopback address
at which it is asked (Erlang, "Distribution Protocol": EPMD).
"""
import socketserver
import struct
import threading

ALIVE2_X_RESP, PORT2_RESP, ALIVE2_REQ, PORT_PLEASE2_REQ = 118, 119, 120, 122
NORMAL_NODE, TCP_IPV4, VERSION = 77, 0, 6


def serve(port, nodes):
    """`nodes` has the distribution port for each (address, name). Other names register as usual. Returns the servers."""
    registered = {}

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            request = self.rfile.read(int.from_bytes(self.rfile.read(2), "big"))
            if request[:1] == bytes([ALIVE2_REQ]):
                node_port, length = struct.unpack_from(">H6xH", request, 1)
                registered[request[11:11 + length]] = node_port
                # The creation tells a restarted node from its predecessor.
                self.wfile.write(struct.pack(">BBI", ALIVE2_X_RESP, 0, 4 + self.client_address[1]))
                self.rfile.read()
            elif request[:1] == bytes([PORT_PLEASE2_REQ]):
                name = request[1:]
                found = nodes.get((self.request.getsockname()[0], name.decode()), registered.get(name))
                self.wfile.write(
                    struct.pack(">BBHBBHHH", PORT2_RESP, 0, found, NORMAL_NODE, TCP_IPV4, VERSION, VERSION, len(name)) + name + bytes(2)
                    if found else bytes([PORT2_RESP, 1]))
            else:
                # An empty list of names, so that no node takes itself for a duplicate.
                self.wfile.write(struct.pack(">I", port))

    class Server(socketserver.ThreadingTCPServer):
        allow_reuse_address = daemon_threads = True
        block_on_close = False

    servers = [Server((address, port), Handler) for address in {"127.0.0.1", *(address for address, _ in nodes)}]
    for server in servers:
        threading.Thread(target=server.serve_forever, daemon=True).start()
    return servers
