"""The way to one replica. It counts the bytes that the replica is sent, and can limit their rate."""
import contextlib
import socket
import threading
import time


def endpoint(address: str) -> tuple[str, int]:
    host, port = address.split(":")
    return host, int(port)


class Link:
    def __init__(self, address: str, bind: str, bytes_a_second: float) -> None:
        self.bind, self.bytes_a_second = bind, bytes_a_second
        self.bytes_passed = 0
        self.lock = threading.Lock()
        self.free_at = 0.0
        self.listener = socket.create_server(endpoint(address))
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.connect, args=[self.listener.accept()[0]], daemon=True).start()

    def connect(self, outer: socket.socket) -> None:
        with contextlib.suppress(OSError), outer, socket.create_connection(endpoint(self.bind)) as inner:
            back = threading.Thread(target=self.forward, args=[inner, outer, False], daemon=True)
            back.start()
            self.forward(outer, inner, True)
            back.join()

    def forward(self, source: socket.socket, target: socket.socket, counts: bool) -> None:
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 17):
                target.sendall(data)
                if counts:
                    self.take_time_for(len(data))
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)

    def take_time_for(self, size: int) -> None:
        with self.lock:
            self.bytes_passed += size
            # It makes up for a sleep that has ended a little late.
            self.free_at = max(self.free_at, time.monotonic() - 0.05) + size / self.bytes_a_second
        time.sleep(max(0, self.free_at - time.monotonic()))
