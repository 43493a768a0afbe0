"""Saves pictures of the page beside it: on a laptop and a phone, light and dark."""
from page import FILE, LAPTOP, PHONE, Page, open_page


def first_visit(page: Page) -> None:
    page.frames(190)


def free_play(page: Page) -> None:
    page.choose("#founders", 7)
    page.play(1200)
    for _ in range(3):
        page.button("Write")
        page.play(50)


def isolated_leader(page: Page) -> None:
    page.button("Isolated leader")
    page.next_caption()
    page.next_caption()


def broken(page: Page) -> None:
    page.choose("#bug", 2)
    page.button("Figure 8")
    while not page.next_caption()["failure"]:
        pass


def slow_follower(page: Page) -> None:
    page.button("Slow follower")
    page.next_caption()


with open_page() as opened:
    for device, size in ("laptop", LAPTOP), ("phone", PHONE):
        for scene in first_visit, free_play, isolated_leader, broken, slow_follower:
            opened.load(size=size, scheme="dark" if scene in (free_play, broken) else "light")
            scene(opened)
            picture = FILE.with_name(f"{device}_{scene.__name__}.png")
            opened.screenshot(picture, whole=size == PHONE)
            print(picture)
