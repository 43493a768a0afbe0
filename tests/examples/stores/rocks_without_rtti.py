"""rocks_without_rtti.py NM OBJECT: the object also links with a release build of RocksDB, which has no RTTI by default."""
import sys

from harness import run

undefined = run([sys.argv[1], "--undefined-only", "--demangle", sys.argv[2]]).splitlines()
needed = [symbol for symbol in undefined if symbol.split()[0] not in ("w", "v")]  # A weak reference links without a definition.
assert any("rocksdb::DB::Open" in symbol for symbol in needed), "the object does not use RocksDB"
missing = [symbol for symbol in needed if "typeinfo for rocksdb::" in symbol]
assert not missing, missing
