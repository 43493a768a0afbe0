// A list with the interface of boost::container::slist, whose insert() takes linear time.
#ifndef TESTS_NODE_CODEC_SINGLY_LINKED_HPP
#define TESTS_NODE_CODEC_SINGLY_LINKED_HPP

#include <doctest/doctest.h>

#include <iterator>
#include <list>

namespace codec_tests {

struct SinglyLinked : std::list<int> {
    iterator before_begin() { return end(); }
    iterator insert_after(iterator place, int item) {
        return list::insert(place == end() ? begin() : std::next(place), item);
    }
    iterator insert(iterator place, int item) {
        FAIL_CHECK("the list is searched for the place of each item");
        return list::insert(place, item);
    }
};

}  // namespace codec_tests

#endif  // TESTS_NODE_CODEC_SINGLY_LINKED_HPP
