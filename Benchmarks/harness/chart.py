"""Latency against throughput, as an SVG image with two logarithmic axes."""

import math
from collections.abc import Iterator

from .figures import Backlog
from .plan import RATES

WIDTH, HEIGHT = 760, 400
#: The edges of the plot. The legend is to its right.
LEFT, RIGHT, TOP, BOTTOM = 70, 590, 50, 345
#: Readers with any common colour blindness can tell these apart.
COLOURS = {"Apus": "#0072b2", "Kafka": "#d55e00"}
#: The name of each line, the prefix of its results, and its dashes.
LINES = [("p99", "latency", "none"), ("median", "median", "5 4")]

Point = tuple[float, float]


def text(x: float, y: float, words: str, anchor: str = "start") -> str:
    return f'<text x="{x:.0f}" y="{y + 4:.0f}" text-anchor="{anchor}">{words}</text>'


def line(points: list[Point], colour: str = "#dddddd", dashes: str = "none") -> str:
    path = " ".join(f"{x:.0f},{y:.0f}" for x, y in points)
    return f'<polyline points="{path}" fill="none" stroke="{colour}" stroke-width="1.5" stroke-dasharray="{dashes}"/>'


def dot(x: float, y: float, colour: str, is_filled: bool) -> str:
    return f'<circle cx="{x:.0f}" cy="{y:.0f}" r="4" stroke="{colour}" fill="{colour if is_filled else "white"}"/>'


class Axes:
    """Axes for all rates, and for the powers of ten around the latencies."""

    def __init__(self, latencies: list[float]) -> None:
        self.lowest = math.floor(math.log10(min(latencies)))
        self.highest = math.floor(math.log10(max(latencies))) + 1

    def x(self, rate: float) -> float:
        return LEFT + (RIGHT - LEFT) * math.log(rate / RATES[0], RATES[-1] / RATES[0])

    def y(self, latency: float) -> float:
        return BOTTOM - (BOTTOM - TOP) * (math.log10(latency) - self.lowest) / (self.highest - self.lowest)

    def grid(self) -> Iterator[str]:
        yield text(LEFT, TOP - 26, "Milliseconds from produce to acknowledgement with acks=all (lower is better)")
        yield text((LEFT + RIGHT) / 2, BOTTOM + 38, "Offered throughput in MB/s", "middle")
        for rate in RATES:
            yield line([(self.x(rate), TOP), (self.x(rate), BOTTOM)])
            yield text(self.x(rate), BOTTOM + 16, str(rate), "middle")
        for latency in (10 ** power for power in range(self.lowest, self.highest + 1)):
            yield line([(LEFT, self.y(latency)), (RIGHT, self.y(latency))])
            yield text(LEFT - 10, self.y(latency), f"{latency:,}", "end")


def svg(results: dict[str, dict[str, float]]) -> str:
    """`results` has the figures of each name in `COLOURS`. A line joins only the rates that were sustained."""
    rates = {name: [rate for rate in RATES if f"latency-{rate}" in found] for name, found in results.items()}
    axes = Axes([results[name][f"{key}-{rate}"] for name in results for rate in rates[name] for _, key, _ in LINES])
    parts = [f'<rect width="{WIDTH}" height="{HEIGHT}" fill="white"/>', *axes.grid()]
    legend = TOP + 10
    for name in filter(rates.get, results):
        found, colour = results[name], COLOURS[name]
        sustained = [rate for rate in rates[name] if not isinstance(found[f"latency-{rate}"], Backlog)]
        for label, key, dashes in LINES:
            points = {rate: (axes.x(rate), axes.y(found[f"{key}-{rate}"])) for rate in rates[name]}
            parts.append(line([points[rate] for rate in sustained], colour, dashes))
            parts += [dot(*point, colour, rate in sustained) for rate, point in points.items()]
            parts.append(line([(RIGHT + 20, legend), (RIGHT + 44, legend)], colour, dashes))
            parts.append(text(RIGHT + 52, legend, f"{name}, {label}"))
            legend += 22
    parts += [dot(RIGHT + 32, legend, "black", is_filled=False), text(RIGHT + 52, legend, "not sustained")]
    head = f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{HEIGHT}" font-family="sans-serif" font-size="13">'
    return "\n".join([head, *parts, "</svg>\n"])
