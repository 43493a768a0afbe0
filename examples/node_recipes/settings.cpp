// A state machine whose commands and state use the codecs of codecs.hpp.
#include <google/protobuf/wrappers.pb.h>

#include <iostream>

#include "codecs.hpp"

struct Settings {
    struct Command {
        nlohmann::json patch;
        google::protobuf::StringValue author;
    };
    nlohmann::json apply(const Command& command) {
        document.merge_patch(command.patch);
        document["author"] = command.author.value();
        return document;
    }
    nlohmann::json document;
};

int main(int argc, char** argv) {
    little_raft::Node<Settings> node(little_raft::node_options(argc, argv, {.snapshot_every = 1}));
    Settings::Command command{nlohmann::json::parse(argv[argc - 1]), {}};
    command.author.set_value("ann");
    std::cout << node.submit(command).get() << "\n";
}
