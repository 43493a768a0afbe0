# Rewrites the C++ that Doxygen 1.9.4 misreads. The lines keep their numbers.
s/::inline v0//g
s/__has_include\([^)]*\)/1/g
# Without parentheses, a clause such as `requires A::b {` hides the members that follow it.
s/requires(\s+)([A-Za-z_<>]+::\w+) \{/requires\1(\2) {/g
# This attribute would appear as a part of a member's type.
s/  LITTLE_RAFT_NO_UNIQUE_ADDRESS /  /g
# A friend with a qualified name is taken for the definition of a member.
s/friend detail::Inspect;//
