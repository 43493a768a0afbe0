"""Whatever a visitor requests while the page is paused is either carried out or visibly refused."""
import re

from test_controls import elect, select_replica
from test_scenarios import column, told

# The page shows only the latest events, so this collects them after each action and each few milliseconds.
STORY = """
    var moments = new Map();
    function listen() {
        for (const [time, lines] of Map.groupBy(model.view().events, line => line.time))
            if (lines.length > (moments.get(time)?.length ?? 0)) moments.set(time, lines.map(line => line.text));
    }
    function story(duration) {
        for (let time = 0; time <= duration; time += 50) { listen(); model.play(50); }
        player.draw();
        return [...moments.values()].flat().join('\\n');
    }"""


def story(page, milliseconds):
    return page.run(f"{STORY}; story({milliseconds})")


def pause_with_leader(page, replicas):
    page.choose("#founders", replicas)
    leader = elect(page)
    page.button("Pause")
    return leader


def press_on(page, label, *replicas):
    for i in replicas:
        select_replica(page, i)
        page.button(label)


def members(page):
    return {i for i, member in enumerate(column(page.view(), "member")) if member}


def test_removals_wait_for_each_other(page):
    pause_with_leader(page, 7)
    press_on(page, "Remove", 0, 1, 3)
    waiting = page.text("#events"), page.text("#selected")
    page.play(3000)
    assert members(page) == {2, 4, 5, 6}
    assert "remove S4 waits" in waiting[0] and "is open" in waiting[1] and "remove S4 is complete" in told(page.view())


def test_a_request_is_complete_only_after_the_joint_configuration(page):
    leader = pause_with_leader(page, 5)
    press_on(page, "Remove", (leader + 1) % 5)
    page.run("for (let k = 0; k < 1000 && model.view().replicas.some(replica => replica.changing); ++k) model.play(1)")
    assert "is complete" in told(page.view())
    assert page.view()["replicas"][leader]["log"]["entries"][-1]["state"] == "committed"


def test_removals_outlast_the_leader(page):
    for label in "Remove", "Crash", "Isolate":
        leader = pause_with_leader(page, 7)
        first, second, *rest = (i for i in range(7) if i != leader)
        press_on(page, "Remove", first)
        press_on(page, label, leader)
        if label == "Crash":  # Without a leader, a new request is refused.
            press_on(page, "Remove", second)
            assert "there is none" in page.text("#events")
            rest.append(second)
        else:
            press_on(page, "Remove", second)
        page.play(6000)
        assert members(page) == set(rest if label == "Remove" else [*rest, leader]), label


def test_each_click_adds_another_replica(page):
    pause_with_leader(page, 3)
    for _ in range(4):
        page.button("Add replica")
    page.play(4000)
    assert members(page) == set(range(7))


def test_a_repeated_request_and_one_removal_too_many_are_refused(page):
    pause_with_leader(page, 5)
    press_on(page, "Remove", 0, 1, 1, 2)
    text = story(page, 4000)
    assert members(page) == {2, 3, 4}
    assert "remove S2 is still open, so the new one is refused" in text and "remove S3 is refused" in text


def test_a_change_that_stalls_fails_and_the_next_one_begins(page):
    leader = pause_with_leader(page, 5)
    up, other, *down = (i for i in range(5) if i != leader)
    press_on(page, "Crash", *down)
    page.play(1000)
    press_on(page, "Remove", up, down[0])
    assert f"remove S{up + 1} has failed" in story(page, 12_000)
    assert members(page) == {leader, up, other, down[1]}


def test_a_crash_tells_which_requests_get_no_answer(page):
    leader = pause_with_leader(page, 5)
    for label in "Write here", "Read here", "Crash":
        press_on(page, label, leader)
    assert "never tell its client whether x=1" in page.text("#events") and "never answer the read" in page.text("#events")


def test_every_request_of_a_random_burst_gets_an_outcome(page):
    for seed in range(1, 31):
        asked = page.run(STORY + f"""{{
            let seed = {seed};
            const below = bound => (seed = seed * 48271 % 2147483647) % bound, asked = {{w: 0, r: 0, m: 0}};
            model.start(0, 3 + below(5), 0);
            model.play(1500);
            for (let k = 0; k < 10; ++k) {{
                const {{replicas, leader}} = model.view(), letter = 'wwrrmmmxit'[below(10)];
                const target = leader !== null && below(3) === 0 ? leader : below(replicas.length);
                if (replicas[target].role === 'down' && letter !== 'm') continue;
                model.act(letter, target);
                ++asked[letter];
                listen();
            }}
            story(500);
            model.act(Do.heal, 0);
            model.view().replicas.forEach(({{role}}, i) => role === 'down' && model.act(Do.restart, i));
            asked }}""")
        text = page.run("story(6000)")
        outcomes = {"w": r"confirms it to the client|refuses x=|will never be applied|tell its client whether",
                    "r": r"(answers?|refuses) the read",
                    "m": r"The request to .* (is complete|is refused|has failed)|and there is none"}
        for letter, pattern in outcomes.items():
            assert len(re.findall(pattern, text)) == asked[letter], f"seed {seed}, action {letter}:\n{text}"
