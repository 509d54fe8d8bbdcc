import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import type { HistoryPoint } from '../api/types.ts';
import { compact, count, duration, moment, rate } from '../lib/format.ts';

const HEIGHT_PX = 150;
const SHOWN_SECONDS_MIN = 60;
// The canvas cannot use the theme's variables. These colours work on both backgrounds.
const [INDIGO, TEAL, AMBER, RED, GREY] = ['#6d72f0', '#14a394', '#d98e1c', '#e5566d', '#7f8898'];
const SECOND_STEPS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 1800, 3600, 7200, 21_600, 43_200];
const DAY_STEPS = [1, 2, 5, 10, 30, 100, 1000];

interface ChartType {
  readonly title: string;
  readonly lines: readonly (readonly [key: keyof HistoryPoint, label: string, colour: string])[];
  readonly format: (value: number) => string;
  readonly tick: (value: number) => string;
  /** The least height of the value axis. */
  readonly top: number;
  readonly steps?: number[];
}

export const CHARTS = {
  depth: {
    title: 'Depth',
    lines: [
      ['ready', 'Ready', INDIGO],
      ['inFlight', 'In flight', TEAL],
      ['delayed', 'Delayed', AMBER],
    ],
    format: count,
    tick: compact,
    top: 4,
  },
  rates: {
    title: 'Rates',
    lines: [
      ['inRate', 'In', INDIGO],
      ['outRate', 'Out', TEAL],
      ['deadLetterRate', 'Dead letters', RED],
    ],
    format: rate,
    tick: compact,
    top: 1,
  },
  allRates: {
    title: 'Rates',
    lines: [
      ['inRate', 'Queues in', INDIGO],
      ['outRate', 'Queues out', TEAL],
      ['deadLetterRate', 'Dead letters', RED],
      ['logRate', 'Logs', AMBER],
      ['liveRate', 'Live', GREY],
    ],
    format: rate,
    tick: compact,
    top: 1,
  },
  published: {
    title: 'Publish rate',
    lines: [['inRate', 'Published', INDIGO]],
    format: rate,
    tick: compact,
    top: 1,
  },
  age: {
    title: 'Oldest message',
    lines: [['oldestAgeMs', 'Age', AMBER]],
    format: duration,
    tick: (ms) => (ms === 0 ? '0' : duration(ms)),
    top: 4000,
    steps: [...SECOND_STEPS, ...DAY_STEPS.map((days) => days * 86_400)].map((seconds) => seconds * 1000),
  },
} as const satisfies Record<string, ChartType>;

function optionsOf(
  { lines, tick, top, steps }: ChartType,
  hover: (index: number | undefined) => void,
): uPlot.Options {
  const axis = { stroke: GREY, font: '11px Inter, sans-serif', ticks: { show: false } };
  const time = (seconds: number, step: number): string =>
    new Date(seconds * 1000).toTimeString().slice(0, step < 60 ? 8 : 5);
  return {
    width: 0,
    height: HEIGHT_PX,
    padding: [8, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, setScale: false } },
    series: [
      {},
      ...lines.map(([, , stroke]) => ({ stroke, fill: `${stroke}14`, width: 1.75, points: { show: false } })),
    ],
    axes: [
      {
        ...axis,
        size: 26,
        space: 80,
        grid: { show: false },
        values: (...[, all, , , step]) => all.map((at) => time(at, step)),
      },
      {
        ...axis,
        size: 54,
        space: 28,
        grid: { stroke: `${GREY}26`, width: 1 },
        values: (_, all) => all.map(tick),
        ...(steps && { incrs: steps }),
      },
    ],
    scales: {
      x: { range: (_, oldest, newest) => [Math.min(oldest, newest - SHOWN_SECONDS_MIN), newest] },
      y: { range: (_, _least, most) => [0, Math.max(top, most * 1.1)] },
    },
    hooks: { setCursor: [({ cursor }) => hover(cursor.idx ?? undefined)] },
  };
}

/** A chart over time. Its legend shows the newest values, or those under the pointer. */
export function Chart({
  type,
  points,
}: {
  readonly type: ChartType;
  readonly points: readonly HistoryPoint[];
}) {
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | undefined>(undefined);
  const [hovered, setHovered] = useState<number>();
  useEffect(() => {
    const element = place.current;
    if (element === null) return;
    const chart = new uPlot({ ...optionsOf(type, setHovered), width: element.clientWidth }, [[]], element);
    plot.current = chart;
    const observer = new ResizeObserver(() =>
      chart.setSize({ width: element.clientWidth, height: HEIGHT_PX }),
    );
    observer.observe(element);
    return () => {
      observer.disconnect();
      chart.destroy();
    };
  }, [type]);
  useEffect(() => {
    const values = type.lines.map(([key]) => points.map((point) => point[key]));
    plot.current?.setData([points.map(({ at }) => at / 1000), ...values]);
  }, [type, points]);
  const point = points.at(hovered ?? -1);
  return (
    <section class="card chart">
      <h2>
        {type.title} {hovered !== undefined && <span class="muted">{moment(point?.at)}</span>}
      </h2>
      <ul class="legend">
        {type.lines.map(([key, label, colour]) => (
          <li key={key}>
            <i style={{ background: colour }} /> {label}{' '}
            <b>{point === undefined ? '–' : type.format(point[key])}</b>
          </li>
        ))}
      </ul>
      <div ref={place} class="plot" role="img" aria-label={`${type.title} over the last minutes`} />
    </section>
  );
}
