"""Puts many planted bugs into one source text, so that it is compiled once for all of them.

A function that bug 7 changes becomes

    void f() { if (LITTLE_RAFT_PLANTED(7)) { its body with the bug } else { its body } }

and the variable PLANTED_BUG of the environment chooses the bug when the program starts.
"""
import re

SWITCH = """#include <cstdlib>
#include <type_traits>
inline const int planted_bug = std::atoi(std::getenv("PLANTED_BUG"));
#define LITTLE_RAFT_PLANTED(number) (!std::is_constant_evaluated() && planted_bug == number)
"""

# Comments and literals are matched so that the braces in them are skipped.
TOKEN = re.compile(r"""//.*|/\*[\s\S]*?\*/|R"(\w*)\([\s\S]*?\)\1"|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\])'|[{}]""")
# What clang-format leaves before the brace that opens a function.
HEAD = re.compile(r"(?:[)}]|\bconst|\bnoexcept|\brequires .*) \Z")


def split(text):
    """The text in pieces. Those at odd places are the bodies of functions, with their braces."""
    cuts, depth = [0], 0
    for token in TOKEN.finditer(text):
        at = token.start()
        if token[0] == "{" and (depth > 0 or HEAD.search(text, max(at - 200, 0), at)):
            depth += 1
            if depth == 1:
                cuts.append(at)
        elif token[0] == "}" and depth > 0:
            depth -= 1
            if depth == 0:
                cuts.append(at + 1)
    return [text[begin:end] for begin, end in zip(cuts, cuts[1:] + [None])]


def can_weave(clean, broken):
    """Whether the two texts differ only inside functions."""
    return split(clean)[::2] == split(broken)[::2]


def weave(clean, bugs):
    """One text for all bugs. Each is a number, a name, and the text with that bug alone."""
    pieces = split(clean)
    branches = [""] * len(pieces)
    for number, name, broken in bugs:
        for place, body in enumerate(split(broken)):
            if body != pieces[place]:
                branches[place] += f'if (LITTLE_RAFT_PLANTED({number})) [[unlikely]]\n#line 1 "{name}.patch"\n{body} else '
    return "".join(f'{{ {others}\n#line 1 "unpatched"\n{piece} }}' if others else piece
                   for others, piece in zip(branches, pieces))
