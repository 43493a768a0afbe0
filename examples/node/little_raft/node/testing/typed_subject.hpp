// From a user's machine and generator to a Subject.
#ifndef LITTLE_RAFT_NODE_TYPED_SUBJECT_HPP
#define LITTLE_RAFT_NODE_TYPED_SUBJECT_HPP

#include "../api/erased_machine.hpp"
#include "description.hpp"
#include "subject.hpp"

namespace little_raft::node::detail::simulation {

/// A second parameter with a default value is not the version.
template <class Generator, class Command>
concept DrawsByVersion = !std::is_invocable_r_v<Command, Generator&, Random&> &&
                         std::is_invocable_r_v<Command, Generator&, Random&, std::uint64_t>;

template <class Command, class Generator>
Command generate(Generator& generator, std::uint64_t seed, [[maybe_unused]] std::uint64_t version) {
    constexpr int rapidcheck_size = 100;
    if constexpr (std::is_invocable_r_v<Command, Generator&, Random&>) {
        Random random(seed);
        return generator(random);
    } else if constexpr (DrawsByVersion<Generator, Command>) {
        Random random(seed);
        return generator(random, version);
    } else {
        static_assert(
            requires { generator(seed, rapidcheck_size).value(); },
            "little_raft: a generator takes a Random& and returns a Command, or is an "
            "rc::Gen<Command>");
        return generator(seed, 1 + static_cast<int>(mix(seed, 0) % rapidcheck_size)).value();
    }
}

template <class M>
std::string describe_answer(const Answer& answer, [[maybe_unused]] auto& encoded) {
    if (answer.threw) return "an exception";  // Its text may hold an address, or be translated.
    if constexpr (std::is_void_v<AnswerOf<M>>)
        return "nothing";
    else
        return Describer(encoded).describe(decoded<AnswerOf<M>>(answer.bytes, "the answer"));
}

template <class M>
void add_state_comparison(Subject& subject, [[maybe_unused]] const auto& encoded) {
    using Instance = Subject::Instance;
    // A machine that saves itself may have a cache. Its operator== says what counts.
    constexpr bool saves_itself =
        SavesItself<M> || SavesToStream<M> || IsOnDisk<M> || codec::EncodesItself<M>;
    [[maybe_unused]] static constexpr auto machine_of = [](const Instance& instance) -> const M& {
        return *static_cast<const M*>(instance.machine.get());
    };

    subject.saves_itself = saves_itself;
    subject.view = [](const Instance&) { return StateView{}; };
    if constexpr (saves_itself && std::equality_comparable<M>) {
        subject.are_equal = [](const Instance& a, const Instance& b) {
            return machine_of(a) == machine_of(b);
        };
    } else if constexpr (!IsOnDisk<M>) {
        subject.view = [encoded](const Instance& instance) {
            Describer describer(*encoded);
            std::vector<std::string> members = describer.describe_members(machine_of(instance));
            return StateView{std::move(members), describer.has_unordered, !describer.is_partial};
        };
    }
}

/// A subject without a generator. `make` returns a std::shared_ptr<M>.
template <class M, class Encoded>
Subject subject_of(auto make) {
    const auto encoded = std::make_shared<Encoded>();
    Subject subject;
    subject.is_on_disk = IsOnDisk<M>;
    subject.has_answers = !std::is_void_v<AnswerOf<M>>;
    subject.has_thread = has_thread<M>();
    subject.has_timers = HasTimers<M>;
    if constexpr (DeclaresVersion<M>) {
        subject.version_min = declared_version_min<M>();
        subject.version = declared_version<M>();
    }
    if constexpr (!std::is_void_v<AnswerOf<M>>)
        subject.answer_shape = ShapeBuilder::shape_of<AnswerOf<M>>();
    subject.make_machine = [make] {
        const std::shared_ptr<M> machine = make();
        return Subject::Instance{machine, service_of(*machine)};
    };
    subject.describe_command = [encoded](std::string_view bytes) -> std::string {
        const auto command = from_bytes<typename M::Command>(bytes);
        return command ? Describer(*encoded).describe(*command) : "<it cannot be decoded>";
    };
    subject.describe_answer = [encoded](const Answer& answer) {
        return describe_answer<M>(answer, *encoded);
    };
    add_state_comparison<M>(subject, encoded);
    return subject;
}

template <class M, class Encoded = EncodedInAnyOrder, class Generator>
Subject make_subject(Generator generator, auto make) {
    using Command = typename M::Command;
    Subject subject = subject_of<M, Encoded>(std::move(make));
    subject.draws_by_version = DrawsByVersion<Generator, Command>;
    subject.make_command_for = [generator](std::uint64_t seed, std::uint64_t version) mutable {
        return node::to_bytes(generate<Command>(generator, seed, version));
    };
    subject.make_command = [make_for = subject.make_command_for, version = subject.version_min](
                               std::uint64_t seed) { return make_for(seed, version); };
    return subject;
}

}  // namespace little_raft::node::detail::simulation

#endif  // LITTLE_RAFT_NODE_TYPED_SUBJECT_HPP
