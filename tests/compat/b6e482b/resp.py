"""A client of kv_server."""
import socket
import time


def exchange(stream, *words):
    """The reply to one command. Bytes are text in Latin-1."""
    def reply():
        line = stream.readline().decode("latin-1").rstrip("\r\n")
        if not line:
            raise ConnectionError("the connection was closed")
        if line in ("$-1", "*-1"):
            return None
        if line.startswith("*"):
            return [reply() for _ in range(int(line[1:]))]
        return stream.read(int(line[1:]) + 2)[:-2].decode("latin-1") if line.startswith("$") else line
    stream.write((f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)).encode("latin-1"))
    stream.flush()
    return reply()


def ask_once(address, *words):
    try:
        with socket.create_connection(address, 30) as connection:
            return exchange(connection.makefile("rwb"), *words)
    except OSError as error:
        return f"-UNKNOWN {error}"


def insist(address, *words):
    """Waits for a leader. The command may be applied twice."""
    end = time.monotonic() + 90
    while str(reply := ask_once(address, *words)).startswith(("-CLUSTERDOWN", "-TRYAGAIN", "-UNKNOWN")):
        assert time.monotonic() < end, f"{address} answers {words} with {reply}"
        time.sleep(0.05)
    return reply
