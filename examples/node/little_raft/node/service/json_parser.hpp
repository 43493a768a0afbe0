// Parses the JSON of clients. It bounds the nesting, and refuses a field that is given twice. The
// callbacks of nlohmann-json could do that too, but take quadratic time for a list of objects.
#ifndef LITTLE_RAFT_NODE_SERVICE_JSON_PARSER_HPP
#define LITTLE_RAFT_NODE_SERVICE_JSON_PARSER_HPP

#include "json_reading.hpp"

namespace little_raft::node::detail::web {

/// It runs in the server's thread, whose stack must suffice for the recursion of read_json.
class JsonParser {
 public:
    static constexpr std::size_t depth_max = 32;

    /// Throws std::invalid_argument.
    static json parse(std::string_view text) {
        // The library would take a zero byte for the end of the text.
        if (text.find('\0') != text.npos)
            throw std::invalid_argument(
                "the request body is not valid JSON: it must be UTF-8, without a zero byte");
        json value;
        JsonParser parser(value);
        json::sax_parse(text, &parser);
        return value;
    }

    // ----- What the library calls ----------------------------------------------------------------

    bool null() { return add(nullptr); }
    bool boolean(bool value) { return add(value); }
    bool number_integer(std::int64_t value) { return add(value); }
    bool number_unsigned(std::uint64_t value) { return add(value); }
    bool number_float(double value, const std::string&) { return add(value); }
    bool string(std::string& value) { return add(std::move(value)); }
    static bool binary(json::binary_t&) { return false; }
    bool start_object(std::size_t) { return open(json::value_t::object); }
    bool start_array(std::size_t) { return open(json::value_t::array); }
    bool end_object() { return end_array(); }
    bool end_array() {
        --depth_;
        return true;
    }
    bool key(const std::string& name) {
        const auto [field, is_new] =
            open_[depth_ - 1]->get_ref<json::object_t&>().try_emplace(name);
        if (!is_new) throw std::invalid_argument("the field " + name + " is given more than once");
        next_ = &field->second;
        return true;
    }
    static bool parse_error(std::size_t, const std::string&, const json::exception& mistake) {
        const std::string text = mistake.what();
        throw std::invalid_argument("the request body is not valid JSON:" +
                                    text.substr(text.find(']') + 1));
    }

 private:
    explicit JsonParser(json& root) : next_(&root) {}

    bool add(json value) {
        if (depth_ > 0 && open_[depth_ - 1]->is_array()) next_ = &open_[depth_ - 1]->emplace_back();
        *next_ = std::move(value);
        return true;
    }
    bool open(json::value_t type) {
        if (depth_ == depth_max)
            throw std::invalid_argument(
                fmt::format("the JSON is nested more than {} levels deep", depth_max));
        add(type);
        open_[depth_++] = next_;
        return true;
    }

    std::array<json*, depth_max> open_ = {};
    std::size_t depth_ = 0;
    json* next_;
};

}  // namespace little_raft::node::detail::web

#endif  // LITTLE_RAFT_NODE_SERVICE_JSON_PARSER_HPP
