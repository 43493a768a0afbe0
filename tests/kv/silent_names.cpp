// A name server that is silent about some names: a library for LD_PRELOAD. No real one is ever
// asked for names that end with .test: they are this machine, except for the one that stands in the
// file that KV_SILENT names. That one is waited for longer than any test waits.
#include <dlfcn.h>
#include <netdb.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <string>

extern "C" int getaddrinfo(const char* host, const char* service, const addrinfo* hints,
                           addrinfo** found) {
    std::string name = host ? host : "", silent;
    std::ifstream(std::getenv("KV_SILENT")) >> silent;
    if (name == silent) {
        sleep(600);
        return EAI_AGAIN;
    }
    static const auto ask = reinterpret_cast<decltype(&getaddrinfo)>(dlsym(RTLD_NEXT, __func__));
    return ask(name.ends_with(".test") ? "127.0.0.1" : host, service, hints, found);
}
