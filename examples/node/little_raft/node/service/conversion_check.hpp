// Finds what a user's from_json has lost of a request.
//
// A conversion may normalize a value, as from "5" to "5.00". But nlohmann-json also ignores unknown
// fields, and takes a misspelt enumerator for the first enumerator. A probe tells these cases
// apart: a value was lost if nonsense in its place gives the same result. The check runs in the
// server's thread.
#ifndef LITTLE_RAFT_NODE_SERVICE_CONVERSION_CHECK_HPP
#define LITTLE_RAFT_NODE_SERVICE_CONVERSION_CHECK_HPP

#include <set>

#include "json_reading.hpp"

namespace little_raft::node::detail::web {

/// The library's comparison finds -1 equal to the largest unsigned number, and allows no rounding.
inline bool is_kept(const json& given, const json& kept) {
    if (given.is_object() && kept.is_object()) {
        for (const auto& [name, field] : given.get_ref<const json::object_t&>())
            if (!kept.contains(name) || !is_kept(field, kept[name])) return false;
        return true;
    }
    if (given.is_array() && kept.is_array())
        return std::equal(given.begin(), given.end(), kept.begin(), kept.end(), is_kept);
    if (given.is_number() && kept.is_number_float()) return std::isfinite(kept.get<double>());
    // The parser may have rounded such a number, so it is no exact integer.
    if (given.is_number_float() && std::abs(given.get<double>()) >= 0x1p53) return false;
    return given == kept &&
           (!kept.is_number() || (given.get<double>() < 0) == (kept.get<double>() < 0));
}

class ConversionCheck {
 public:
    /// Throws or returns as read_json does.
    static bool run(const json& given, const json& kept, Conversion convert, const Place& place) {
        if (given.is_string() && !place.is_strict && checks_itself(convert, place)) return true;
        if (is_kept(given, kept)) return true;
        if (!place.expect(!place.is_strict, "has an invalid value")) return false;
        ConversionCheck(given, kept, convert).check(given, {}, place);
        return true;
    }

 private:
    /// Each probe converts the whole value, so a probe for each item would take quadratic time.
    static constexpr std::size_t probes_max = 100;
    /// A larger list or object is a collection. Its items have one type, and share their probes.
    static constexpr std::size_t tuple_size_max = 8, struct_size_max = 64;

    struct Path {
        json::json_pointer exact{};
        json::json_pointer shared{};  ///< It is the same for all items of a collection.

        Path to(const std::string& step, bool is_in_collection) const {
            return {exact / step, shared / std::string(is_in_collection ? "*" : step)};
        }
    };

    ConversionCheck(const json& given, const json& kept, Conversion convert)
        : given_(given), kept_(kept), convert_(convert) {}

    /// Whether the conversion has refused nonsense in place of an earlier item of the list. Only a
    /// probe of a whole value holds for others, because the type of a field may depend on a tag.
    static bool checks_itself(Conversion convert, const Place& place) {
        return place.checking && std::ranges::count(*place.checking, convert) > 0;
    }

    static const json* find(const json& whole, const Path& path) {
        try {
            return whole.contains(path.exact) ? &whole.at(path.exact) : nullptr;
        } catch (const json::exception&) {
            return nullptr;  // The name of a field is no index of a list.
        }
    }

    static std::string text_of(const json& value) {
        return value.dump(-1, ' ', false, json::error_handler_t::replace);
    }

    static std::set<std::string> items_of(const json& list) {
        std::set<std::string> items;
        for (const json& item : list) items.insert(text_of(item));
        return items;
    }

    void check(const json& given, const Path& path, const Place& place) {
        const json* kept = find(kept_, path);
        if (kept && is_kept(given, *kept)) return;
        if (kept && kept->is_array() && given.is_array())
            return check_list(given, *kept, path, place);
        // The library casts between numbers, whether they fit or not.
        const bool is_cast = kept && kept->is_number() && (given.is_number() || given.is_boolean());
        place.require(!is_cast, "has an invalid value");
        if (!kept || given.is_primitive() || given.empty()) probe(path, place);
        if (given.is_primitive()) return;
        // Many unknown fields do not turn a struct into a collection.
        const std::size_t size = kept && kept->is_object() ? kept->size() : given.size();
        const bool is_collection = size > (given.is_array() ? tuple_size_max : struct_size_max);
        for (const auto& part : given.items())
            check(part.value(), path.to(part.key(), is_collection), {&place, part.key()});
    }

    /// A set sorts its items, and drops repeated items. An array or a tuple ignores surplus items.
    void check_list(const json& given, const json& kept, const Path& path, const Place& place) {
        if (given.size() > kept.size()) {
            const std::size_t last = given.size() - 1;
            probe({path.exact / last, path.shared / "last"}, {&place, {}, last});
        }
        const std::set<std::string> kept_items = items_of(kept);
        if (kept_items == items_of(given)) return;
        const bool has_same_size = given.size() == kept.size();
        const bool is_collection = given.size() > tuple_size_max || !has_same_size;
        for (std::size_t i = 0; i < given.size(); ++i) {
            if (is_collection && kept_items.contains(text_of(given[i]))) continue;
            const Place inner{&place, {}, i};
            inner.require(has_same_size || given[i].is_string(), "has an invalid value");
            check(given[i], path.to(std::to_string(i), is_collection), inner);
        }
    }

    /// Refuses the value at this path if nonsense in its place converts to the same result.
    void probe(const Path& path, const Place& place) {
        const bool is_whole = path.exact.empty();
        if (is_whole && checks_itself(convert_, place)) return;
        const json* kept = find(kept_, path);
        const auto [fallback, is_new] = fallbacks_.try_emplace(path.shared.to_string());
        if (!is_new && (!kept || fallback->second != text_of(*kept))) return;
        place.require(++probes_ <= probes_max,
                      "must be spelled as it is in responses, because too many other fields use a "
                      "different spelling");
        json probed = given_;
        probed.at(path.exact) = nonsense;
        try {
            probed = convert_(probed);
        } catch (const std::exception&) {
            if (is_whole && place.checking) place.checking->push_back(convert_);
            return;  // The conversion checks this value itself.
        }
        place.require(probed != kept_, kept || place.index ? "has an invalid value" : "is unknown");
        if (const json* found = find(probed, path)) fallback->second = text_of(*found);
    }

    const json& given_;
    const json& kept_;
    Conversion convert_;
    std::map<std::string, std::string> fallbacks_;  // What nonsense has become at each shared path.
    std::size_t probes_ = 0;
};

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_CONVERSION_CHECK_HPP
