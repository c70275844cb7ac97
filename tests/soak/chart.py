"""Draws one measure of a run as SVG."""

import html
import math
from collections.abc import Callable, Sequence

from tests.soak.trends import LATENCY, Measure, Sample, series_of

WIDTH, HEIGHT = 860, 280
LEFT, RIGHT, TOP, BOTTOM = 60, 690, 30, 240  # of the plot
COLOURS = ("#0072b2", "#d55e00", "#009e73", "#cc79a7")  # Colour-blind readers tell them apart.


def linear_ticks(most: float) -> list[float]:
    """Round numbers from 0, of which the last is at least `most`."""
    most = max(most, 1.0)
    power = 10.0 ** math.floor(math.log10(most / 5))
    step = next(power * x for x in (1, 2, 5, 10) if 6 * power * x >= most)
    return [i * step for i in range(math.ceil(most / step) + 1)]


def vertical_axis(most: float, is_logarithmic: bool
                  ) -> tuple[list[float], Callable[[float], float]]:
    """@returns the ticks, and the function that gives a value's coordinate"""
    if is_logarithmic:
        powers = math.ceil(math.log10(max(most, 10.0)))
        return ([10.0 ** i for i in range(powers + 1)],
                lambda x: BOTTOM - (BOTTOM - TOP) * math.log10(max(x, 1.0)) / powers)
    ticks = linear_ticks(most)
    return ticks, lambda x: BOTTOM - (BOTTOM - TOP) * x / ticks[-1]


def label(x: float, y: float, text: str, anchor: str = "start", colour: str = "#222") -> str:
    return (f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}" fill="{colour}">'
            f"{html.escape(text)}</text>")


def draw(measure: Measure, samples: Sequence[Sample],
         episodes: Sequence[tuple[float, float]]) -> str:
    """The episodes of faults are grey. There has to be a sample."""
    seconds = max(samples[-1].at_s, 1.0)

    def x_of(at_s: float) -> float:
        return LEFT + (RIGHT - LEFT) * min(at_s / seconds, 1.0)

    most = max((value for x in samples for value in x.values[measure].values()), default=0.0)
    ticks, y_of = vertical_axis(most, is_logarithmic=measure == LATENCY)
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {HEIGHT}" '
             f'width="{WIDTH}" font-family="sans-serif" font-size="13">',
             f'<rect width="{WIDTH}" height="{HEIGHT}" fill="#fff"/>',
             label(LEFT, TOP - 12, measure.title), label(RIGHT, HEIGHT - 6, "minutes", "end")]
    parts += [f'<rect x="{x_of(began):.1f}" y="{TOP}" width="{x_of(ended) - x_of(began):.1f}" '
              f'height="{BOTTOM - TOP}" fill="#eee"/>' for began, ended in episodes]
    for tick in ticks:
        parts += [f'<path d="M{LEFT} {y_of(tick):.1f}H{RIGHT}" stroke="#ccc"/>',
                  label(LEFT - 6, y_of(tick) + 4, f"{tick:,g}", "end")]
    parts += [label(x_of(60 * x), BOTTOM + 16, f"{x:g}", "middle")
              for x in linear_ticks(seconds / 60) if 60 * x <= seconds]
    for i, series in enumerate(series_of(samples, measure)):
        colour = COLOURS[i % len(COLOURS)]
        points = " ".join(f"{x_of(x.at_s):.1f},{y_of(x.values[measure][series]):.1f}"
                          for x in samples if series in x.values[measure])
        parts += [f'<polyline points="{points}" fill="none" stroke="{colour}"/>',
                  label(RIGHT + 12, TOP + 14 + 18 * i, series, colour=colour)]
    return "\n".join([*parts, "</svg>\n"])
