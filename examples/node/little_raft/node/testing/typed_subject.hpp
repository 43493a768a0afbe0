// From a user's machine and generator to a Subject.
#ifndef LITTLE_RAFT_NODE_TYPED_SUBJECT_HPP
#define LITTLE_RAFT_NODE_TYPED_SUBJECT_HPP

#include "../api/erased_machine.hpp"
#include "description.hpp"
#include "subject.hpp"

namespace little_raft::node::detail::simulation {

template <class Command, class Generator>
Command generate(Generator& generator, std::uint64_t seed) {
    constexpr int rapidcheck_size = 100;
    if constexpr (std::is_invocable_r_v<Command, Generator&, Random&>) {
        Random random(seed);
        return generator(random);
    } else {
        static_assert(
            requires { generator(seed, rapidcheck_size).value(); },
            "little_raft: a generator takes a Random& and returns a Command, or is an "
            "rc::Gen<Command>");
        return generator(seed, 1 + static_cast<int>(mix(seed, 0) % rapidcheck_size)).value();
    }
}

template <class M>
std::string describe_answer(const Answer& answer) {
    if (answer.threw) return "an exception";  // Its text may hold an address, or be translated.
    if constexpr (std::is_void_v<AnswerOf<M>>)
        return "nothing";
    else
        return Describer().describe(decoded<AnswerOf<M>>(answer.bytes, "the answer"));
}

/// `make` returns a std::shared_ptr<M>.
template <class M, class Generator>
Subject make_subject(Generator generator, auto make) {
    using Command = typename M::Command;
    using Instance = Subject::Instance;
    // A machine that saves itself may have a cache. Its operator== says what counts.
    constexpr bool saves_itself =
        SavesItself<M> || SavesToStream<M> || IsOnDisk<M> || codec::EncodesItself<M>;
    [[maybe_unused]] static constexpr auto machine_of = [](const Instance& instance) -> const M& {
        return *static_cast<const M*>(instance.machine.get());
    };

    Subject subject;
    subject.is_on_disk = IsOnDisk<M>;
    subject.has_answers = !std::is_void_v<AnswerOf<M>>;
    subject.make_machine = [make] {
        const std::shared_ptr<M> machine = make();
        return Instance{machine, service_of(*machine)};
    };
    subject.make_command = [generator](std::uint64_t seed) mutable {
        return node::to_bytes(generate<Command>(generator, seed));
    };
    subject.describe_command = [](std::string_view bytes) -> std::string {
        const auto command = from_bytes<Command>(bytes);
        return command ? Describer().describe(*command) : "<it cannot be decoded>";
    };
    subject.describe_answer = describe_answer<M>;
    subject.view = [](const Instance&) { return StateView{}; };
    if constexpr (saves_itself && std::equality_comparable<M>) {
        subject.are_equal = [](const Instance& a, const Instance& b) {
            return machine_of(a) == machine_of(b);
        };
    } else if constexpr (!IsOnDisk<M>) {
        subject.view = [](const Instance& instance) {
            Describer describer;
            std::vector<std::string> members = describer.describe_members(machine_of(instance));
            return StateView{std::move(members), describer.has_unordered, !describer.is_partial};
        };
    }
    return subject;
}

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_TYPED_SUBJECT_HPP
