"""Prints what a frame costs with seven replicas and two writes a second, in processor time of Chromium's main thread."""
import statistics

from page import Page, open_page

FRAMES = 900


def cost_of(page: Page, script: str) -> float:
    """In milliseconds. Chromium counts only scripts that it calls itself, so a timer runs this one."""
    def script_time() -> float:
        metrics = page.browser.call("Performance.getMetrics")["metrics"]
        return float(next(1000 * metric["value"] for metric in metrics if metric["name"] == "ScriptDuration"))

    before = script_time()
    page.run(f"new Promise(done => setTimeout(() => {{ {script}; done(); }}))")
    return script_time() - before


with open_page() as opened:
    for speed, name in ("0.06", "Normal"), ("0.25", "Fast"):
        opened.load()
        opened.browser.call("Performance.enable", timeDomain="threadTicks")
        opened.choose("#founders", 7)
        opened.run(f"document.querySelector('#speed').value = '{speed}'")
        opened.play(1500)
        write = "model.act(Do.write, player.view.leader); "
        times = [cost_of(opened, (write if frame % 30 == 0 else "") + "runFrames(1)") for frame in range(FRAMES)]
        assert opened.run("player.playing") and opened.view()["replicas"][6]["x"] > FRAMES / 40
        print(f"{name} speed, {FRAMES} frames: median {statistics.median(times):.1f} ms, "
              f"99th percentile {statistics.quantiles(times, n=100)[98]:.1f} ms, longest {max(times):.1f} ms")
    opened.play(120_000)
    print(f"A link to the end of the longest run opens in {cost_of(opened, 'model.open(model.link())'):.0f} ms")
