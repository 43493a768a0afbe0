# Rewrites the C++ that Doxygen 1.9.4 misreads. The lines keep their numbers.
s/::inline v0//g
s/__has_include\([^)]*\)/1/g
# Without parentheses, a clause such as `requires A::b {` hides the members that follow it.
s/requires(\s+)([A-Za-z_<>]+::\w+) \{/requires\1(\2) {/g
