"""Any state can be reached again: by a link, and by stepping back."""
from harness import wait_until
from test_scenarios import RANDOM_VISITOR, play

STATE = "({...model.view(), horizon: 0})"  # How far the visitor has been is no part of a state.


def sealed(*fields):
    """A link with the right checksum."""
    body, checksum = "".join(f"{field}-" for field in fields), 2166136261
    for byte in body.encode():
        checksum = (checksum ^ byte) * 16777619 % 2**32
    return f"{body}{checksum}"


def check_link(page):
    page.button("Copy link")
    state, link = page.run(STATE), page.run("document.querySelector('#link').value").partition("#")[2]
    later = f"model.play(3000); {STATE}"
    future = page.run(later)
    page.load(link)
    assert page.text("#notice-text") == "" and not page.run("player.playing")
    assert page.run(STATE) == state and page.run("model.link()") == link and page.run(later) == future


def test_a_link_opens_the_same_state_with_the_same_future(page):
    page.run(RANDOM_VISITOR + "visit(7, 0, 100); model.seek(5000); model.back(); player.draw()")
    check_link(page)
    page.button("Figure 8")
    page.next_caption()
    check_link(page)
    page.choose("#bug", 3)
    assert play(page, "Isolated leader")[-1]["failure"]
    check_link(page)


def test_stepping_back_is_exact(page):
    page.run(RANDOM_VISITOR + "visit(11, 0, 100); model.seek(1500); model.forward()")
    state = f"JSON.stringify([{STATE}, model.link()])"
    assert page.run(f"""{{
        const forward = Array.from({{length: 500}}, () => {{ const state = {state}; model.forward(); return state; }});
        const reached = model.view().time;
        const back = forward.map(() => {{ model.back(); return {state}; }}).reverse();
        [reached > 3000, new Set(forward).size, forward.findIndex((state, k) => state !== back[k])] }}""") == [True, 500, -1]


def test_an_action_in_the_past_replaces_the_future(page):
    page.run(RANDOM_VISITOR + "visit(13, 0, 100); model.seek(2500); model.act(Do.crash, 1); model.play(4000); player.draw()")
    check_link(page)


def test_every_truncation_and_every_changed_character_is_noticed(page):
    page.button("Split vote")
    link, state = page.run("model.link()"), page.view()
    damaged = [link[:k] for k in range(1, len(link))] + [link[:k] + "87"[link[k] == "8"] + link[k + 1:] for k in range(len(link))]
    errors = page.run(f"{damaged}.map(link => model.open(link))")
    assert all("missing or was changed" in error for error in errors) and page.view() == state


def test_bad_links_get_a_clear_message(page):
    for link, words in [
        ("hello%20%E2%98%83", "damaged"),
        ("1-" * 500_000, "too long"),
        (sealed(2, "anything"), "another version"),
        (sealed(1, 0, 5, 0, 900, 0, 12345), "another version"),
    ]:
        page.load(link)
        assert words in page.text("#notice") and page.view()["time"] == 0
        page.button("Play")
        page.frames(5)
        assert page.view()["time"] > 0
    page.button("Close")
    page.run("location.hash = '1-0'")
    wait_until(lambda: "damaged" in page.text("#notice-text"), "a link that is pasted into an open page is checked")


def test_links_with_the_right_checksum_are_bounded(page):
    for fields in [(5, 5, 0, 0, 0, 0), (0, 2, 0, 0, 0, 0), (0, 8, 0, 0, 0, 0), (0, 5, 4, 0, 0, 0), (0, 5, 0, 120001, 0, 0),
                   (0, 5, 0, 2**64, 0, 0), (0, 5, 0, 9, 1, 0), (0, 5, 0, 9, 0, 0, "1w0"), (0, 5, 0, 9, 1, 0, "10w0"),
                   (0, 5, 0, 0, 0, 0, "0z0"), (0, 5, 0, 0, 0, 0, "120000w0", "1w0"), (0, 5, 0, 0, 0, 0, *["0w0"] * 501), (0, 5)]:
        assert "cannot exist" in page.run(f"model.open('{sealed(1, *fields)}')"), fields
    absent = [f"0{letter}{target}" for letter in "wrxutismchdpln" for target in (7, 77, 2**32 - 1)]
    assert "another version" in page.run(f"model.open('{sealed(1, 1, 4, 0, 0, len(absent), 0, *absent)}')")


def test_a_run_ends_at_its_limits_and_still_has_a_link(page):
    page.run("for (let k = 0; k < 600; ++k) { model.play(199); model.act(k ? Do.drop : Do.isolate, k ? 4294967295 : 0); }")
    assert page.run("model.link()").count("-") == 7 + 500 and page.run("model.open(model.link())") == ""
    page.choose("#founders", 3)
    page.run("model.play(200000); player.draw()")
    assert page.view()["time"] == 120_000 and "limit" in page.text("#guide")
    page.click("#back")
    assert "limit" not in page.text("#guide")


def test_the_back_button_returns_from_a_link_to_the_own_run(page):
    page.button("Figure 8")
    link = page.run("model.link()")
    page.button("Slow follower")
    own = page.run(STATE)
    page.run(f"location.hash = '{link}'")
    wait_until(lambda: "Figure 8" in page.text("#guide"), "the link is opened")
    page.run("history.back()")
    wait_until(lambda: page.run(STATE) == own, "the own run is back")


def test_a_reload_keeps_the_current_run(page):
    page.button("Figure 8")
    for link in page.run("model.link()"), "":
        page.load(link)
        for change in lambda: None, lambda: page.play(900), lambda: page.button("Isolate"), lambda: page.button("Split vote"):
            change()
            current = page.run(STATE)
            page.reload()
            assert page.run(STATE) == current and page.text("#notice-text") == ""


def test_a_reload_keeps_the_run_after_a_damaged_link(page):
    page.button("Figure 8")
    own = page.run(STATE)
    page.run("location.hash = '1-0'")
    wait_until(lambda: "damaged" in page.text("#notice-text"), "the link is refused")
    page.reload()
    assert page.run(STATE) == own and "damaged" in page.text("#notice-text")


def test_a_hidden_tab_keeps_its_run_if_the_browser_discards_it(page):
    page.button("Figure 8")
    own = page.run(STATE)
    # A discarded tab gets no further events, so it cannot store anything after it was hidden.
    page.run("document.dispatchEvent(new Event('visibilitychange')); Storage.prototype.setItem = () => {}")
    page.reload()
    assert page.run(STATE) == own


def test_the_address_has_a_link_only_while_the_page_shows_its_state(page):
    page.button("Figure 8")
    link, state = page.run("model.link()"), page.run(STATE)
    page.load(link)
    page.click("[data-key='replica 1'] .body")
    assert page.run("location.hash") == "#" + link
    page.button("Crash")
    assert page.run("location.hash") == ""
    changed = page.run(STATE)
    page.run(f"location.hash = '{link}'")
    wait_until(lambda: page.run(STATE) == state, "the same link opens again")
    page.run("history.back()")
    wait_until(lambda: page.run(STATE) == changed, "the changed run is back")


def test_a_copied_link_says_which_moment_it_opens(page):
    page.play(1234)
    page.button("Copy link")
    page.play(100)
    assert "1.234 s" in page.text("#notice-text")
