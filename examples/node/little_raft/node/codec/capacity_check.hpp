// The codec saves only a container's items, so a ring buffer gets its capacity from the value into
// which it is read. With another capacity, it would drop other items than the original. This file
// detects that before a command or a state is written. It costs nothing for other types. In an
// answer, a ring buffer grows to hold its items.
#ifndef LITTLE_RAFT_NODE_CAPACITY_CHECK_HPP
#define LITTLE_RAFT_NODE_CAPACITY_CHECK_HPP

#include <stdexcept>

#include "type_search.hpp"

namespace little_raft::node::detail {

/// The capacities within a value, and whether they would come back when the value is read.
class Capacities {
 public:
    template <class T>
    explicit Capacities(const T& value) {
        add(value);
    }

    /// Throws unless the value would be the same after it was read into `target`.
    void require_kept_by(const Capacities& target) const {
        if (const auto lost = find_loss(target))
            throw std::length_error(
                "a container such as boost::circular_buffer has the capacity " +
                std::to_string(lost->first) + ", but would be read back with the capacity " +
                std::to_string(lost->second) +
                ", which loses data. Give it a fixed capacity in its member's initializer or in "
                "the default constructor of a derived class. A NodeCodec can store the capacity, "
                "but only for a new field, because it changes the stored type");
    }

    template <class T>
    static const Capacities& of_blank() {
        static const Capacities& blank =
            *with_blank<T>([](const T& value) { return new Capacities(value); });
        return blank;
    }

 private:
    using Loss = std::optional<std::pair<std::size_t, std::size_t>>;

    Loss find_loss(const Capacities& target) const {
        const auto [own, other] = std::ranges::mismatch(in_place_, target.in_place_);
        return own == in_place_.end() ? loss_in_items_ : Loss({*own, *other});
    }

    template <class T>
    void add([[maybe_unused]] const T& value) {
        if constexpr (codec::BoundedContainer<T>) in_place_.push_back(value.capacity());
        if constexpr (!has_bounded_container<T>())
            return;
        else if constexpr (codec::ReadInPlace<T>)
            codec::for_each_part(value, [this](const auto& part) { this->add(part); });
        else
            codec::for_each_part(value, [this](const auto& part) { this->add_item(part); });
    }

    template <class T>
    void add_item([[maybe_unused]] const T& item) {
        if constexpr (has_bounded_container<T>())
            if (!loss_in_items_) loss_in_items_ = Capacities(item).find_loss(of_blank<T>());
    }

    std::vector<std::size_t> in_place_;
    Loss loss_in_items_;
};

/// For a value that is read into a blank T, as a command is.
template <class T>
void require_capacities_of_blank([[maybe_unused]] const T& value) {
    if constexpr (has_bounded_container<T>())
        Capacities(value).require_kept_by(Capacities::of_blank<T>());
}

}  // namespace little_raft::node::detail

#endif  // LITTLE_RAFT_NODE_CAPACITY_CHECK_HPP
