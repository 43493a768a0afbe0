// sqlite_store with several writes in each append, for crashes.py.
#include "examples/sqlite_store/machine.hpp"
#include "split_store.hpp"

int main(int argc, char** argv) { return serve<SplitStore<SqliteStore>>(argc, argv, carry_out); }
