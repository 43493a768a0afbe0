"""The scenarios reach what their captions say, and the bugs break what they should."""


def play(page, name):
    """The view at each caption, and where an invariant breaks."""
    page.button(name)
    views = [page.view()]
    while not views[-1]["failure"] and views[-1]["caption"]["number"] < views[-1]["caption"]["count"]:
        assert views[-1]["caption"]["text"] in page.text("#guide")
        views.append(page.next_caption())
    return views


def column(view, field):
    return [replica[field] for replica in view["replicas"]]


def logs(view, field="term"):
    return [[entry[field] for entry in log["entries"]] for log in column(view, "log")]


def told(view):
    return "\n".join(line["text"] for line in view["events"])


def test_split_vote(page):
    _, candidates, split, end = play(page, "Split vote")
    assert column(candidates, "role")[::2] == ["candidate", "candidate"]
    assert column(split, "term") == [1] * 4 and column(split, "vote") == [0, 0, 2, 2]
    assert split["leader"] is None and not split["messages"]
    assert end["replicas"][end["leader"]]["term"] == 2 and logs(end, "state") == [["committed"]] * 4


def test_figure_8(page):
    a, b, _, c, d = play(page, "Figure 8")
    assert a["leader"] == 0 and logs(a) == [[1, 2], [1, 2], [1], [1], [1]]
    assert b["leader"] == 4 and logs(b) == [[1, 2], [1, 2], [1], [1], [1, 3]] and column(b, "vote")[2:] == [4, 4, 4]
    assert c["leader"] == 0 and logs(c) == [[1, 2, 4], [1, 2], [1, 2], [1], [1, 3]]
    assert [log[1] for log in logs(c, "state")[:3]] == ["durable"] * 3
    assert d["leader"] == 4 and logs(d)[1:] == [[1, 3, 5]] * 4 and logs(d, "state")[1:] == [["committed"] * 3] * 4


def test_isolated_leader(page):
    agreed, cut_off, two_leaders, stepped_down, end = play(page, "Isolated leader")
    assert column(agreed, "x") == [1] * 5
    assert cut_off["cut"] == [1, 2, 3, 4] and logs(cut_off, "state")[0][2] == "durable"
    assert column(two_leaders, "role")[:3:2] == ["leader", "leader"] and column(two_leaders, "x")[:3:2] == [1, 3]
    assert "S1 refuses the read" in told(stepped_down) and "answers the read" not in told(stepped_down)
    assert logs(end, "label") == [["no-op", "x=1", "no-op", "x=3"]] * 5 and "x=2 will never be applied" in told(end)


def test_slow_follower(page):
    _, sending, installed, end = play(page, "Slow follower")
    leader, _, follower = column(sending, "log")
    assert leader["base"] > follower["base"] + len(follower["entries"])
    assert any(message["name"] == "InstallSnapshot" and message["to"] == 2 for message in sending["messages"])
    assert told(installed).count("chunk of its snapshot") == 2 and "S3 replaces its state" in told(installed)
    assert column(installed, "log")[2] == {"base": 8, "entries": []} and "down" not in column(installed, "role")
    assert column(end, "x") == [8] * 3


def test_each_bug_breaks_its_invariant_and_the_same_steps_without_it_do_not(page):
    for scenario, law, harm in [("Split vote", "Vote Once", "S1 votes for S3 in term 1"),
                                ("Figure 8", "Commit Rule", "S1 commits up to index 2"),
                                ("Isolated leader", "Reads See Commits", "S1 answers the read: x=1")]:
        actions = "model.link().split('-').slice(7, -1)"
        assert not play(page, scenario)[-1]["failure"]
        without_bug = page.run(actions)
        page.button("Replay with a bug")
        broken = play(page, scenario)[-1]
        assert broken["failure"]["law"]["name"] == law and page.run(actions) == without_bug
        assert f"{law} is broken" in page.text("#guide") and law in page.text("#laws .broken")
        assert harm in told(broken) and not page.run("player.playing")
        assert page.run("[...document.querySelectorAll('#cluster button')].every(button => button.disabled)")
        page.button("Same steps without the bug")
        page.run("for (let k = 0; k < 6; ++k) model.play(1000)")
        assert page.view()["bug"] == 0 and not page.view()["failure"] and page.view()["time"] > broken["time"]


def test_captions_announce_dropped_messages(page):
    for scenario in "Split vote", "Figure 8", "Isolated leader", "Slow follower":
        views = play(page, scenario)
        for before, after in zip(views, views[1:]):
            news = told({"events": [line for line in after["events"] if line["time"] > before["time"]]})
            assert "is dropped" not in news or "dropped" in before["caption"]["text"]
            assert "Vote) is dropped" not in news or "vote requests are dropped" in before["caption"]["text"]


def test_the_guide_knows_the_steps_before_the_first_caption(page):
    page.button("Figure 8")
    page.run("model.seek(500); player.draw()")
    assert "Figure 8" in page.text("#guide") and page.next_caption()["caption"]["number"] == 1


def test_a_second_vote_is_called_one(page):
    page.choose("#bug", 1)
    assert "S1 votes for S3 in term 1, although it has voted for S1" in told(play(page, "Split vote")[-1])


def test_an_unconfirmed_read_of_a_current_value_is_explained(page):
    page.choose("#bug", 3)
    page.play(1500)
    page.button("Read")
    assert "without asking a majority" in page.text("#guide") and "happens to be current" in page.text("#guide")


def test_late_replies_are_no_news(page):
    page.button("Slow follower")
    assert "old term" not in told(page.view())


RANDOM_VISITOR = """
    function visit(seed, bug, actions) {
        const below = bound => (seed = seed * 48271 % 2147483647) % bound;
        model.start(0, 3 + below(5), bug);
        for (let k = 0; k < actions; ++k) {
            model.play(below(3) ? below(20) : below(500));
            const {messages, replicas, leader} = model.view(), letter = 'wwwwrrxuuutttismcchhdpl'[below(23)];
            let target = leader !== null && below(2) && letter !== 'u' ? leader : below(replicas.length + 1);
            if (letter === 'c') target = below(70);
            if ('dpl'.includes(letter)) target = messages.length ? messages[below(messages.length)].id : 0;
            model.act(letter, target);
        }
        return model.view();
    }"""


def test_random_visitors_break_nothing_without_a_bug(page):
    page.run(RANDOM_VISITOR)
    views = page.run("Array.from({length: 20}, (_, k) => visit(1000 + k, 0, 150))")
    assert [view["failure"] for view in views] == [None] * 20
    assert all(sum(view["checks"][law] for view in views) > 0 for law in range(9))
    assert all(line["source"] and "{" not in line["text"] for view in views for line in view["events"])


def test_random_visitors_cannot_crash_the_page_with_a_bug(page):
    page.run(RANDOM_VISITOR)
    assert any(page.run("Array.from({length: 15}, (_, k) => visit(2000 + k, 1 + k % 3, 150).failure)"))
