"""Line charts side by side as an SVG file, with a logarithmic x axis that they share."""
import math
from collections.abc import Sequence
from dataclasses import dataclass
from html import escape

WIDTH, HEIGHT = 400, 300  # Of one chart, with its labels.
LEFT, RIGHT, TOP, BOTTOM = 55, 380, 35, 250
LEGEND_HEIGHT = 25
COLORS = ["#0072b2", "#009e73", "#cc79a7", "#d55e00"]
DASHES = ["none", "7 3", "2 3", "none"]

Line = list[tuple[float, float]]


@dataclass(frozen=True)
class Chart:
    title: str
    y_ticks: Sequence[int]  # From 0 to the top of the chart.
    lines: dict[str, Line]


def text(x: float, y: float, content: str, anchor: str = "middle") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}">{escape(content)}</text>'


def stroke(points: Line, color: str, width: int = 1, dashes: str = "none") -> str:
    path = " ".join(f"{x:.0f},{y:.0f}" for x, y in points)
    return f'<polyline points="{path}" fill="none" stroke="{color}" stroke-width="{width}" stroke-dasharray="{dashes}"/>'


def draw(chart: Chart, x_ticks: Sequence[float], x_title: str) -> list[str]:
    low, span = min(x_ticks), math.log(max(x_ticks) / min(x_ticks)) or 1

    def place(x: float, y: float) -> tuple[float, float]:
        return LEFT + (RIGHT - LEFT) * math.log(x / low) / span, BOTTOM - (BOTTOM - TOP) * y / chart.y_ticks[-1]

    middle = (LEFT + RIGHT) / 2
    parts = [text(middle, TOP - 15, chart.title), text(middle, BOTTOM + 38, x_title)]
    for y_tick in chart.y_ticks:
        _, y = place(low, y_tick)
        parts += [stroke([(LEFT, y), (RIGHT, y)], "#ddd"), text(LEFT - 8, y + 4, f"{y_tick:,}", "end")]
    for x_tick in x_ticks:
        x, _ = place(x_tick, 0)
        parts += [stroke([(x, TOP), (x, BOTTOM)], "#ddd"), text(x, BOTTOM + 18, f"{x_tick:g}")]
    for line, color, dashes in zip(chart.lines.values(), COLORS, DASHES):
        points = [place(x, y) for x, y in line]
        parts.append(stroke(points, color, 2, dashes))
        parts += [f'<circle cx="{x:.0f}" cy="{y:.0f}" r="3" fill="{color}"/>' for x, y in points]
    return parts


def svg(charts: list[Chart], x_ticks: Sequence[float], x_title: str) -> str:
    """All charts have the same names for their lines, in the same order."""
    width, height = WIDTH * len(charts), HEIGHT + LEGEND_HEIGHT
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}" '
             'font-family="sans-serif" font-size="12">', f'<rect width="{width}" height="{height}" fill="white"/>']
    for number, chart in enumerate(charts):
        parts += [f'<g transform="translate({number * WIDTH})">', *draw(chart, x_ticks, x_title), "</g>"]
    for number, (name, color, dashes) in enumerate(zip(charts[0].lines, COLORS, DASHES)):
        x, y = LEFT + number * (width - LEFT) / len(COLORS), HEIGHT + 10
        parts += [stroke([(x, y), (x + 24, y)], color, 2, dashes), text(x + 30, y + 4, name, "start")]
    return "\n".join([*parts, "</svg>", ""])
