import { useEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import type { RatePoint } from './overview.js';

const HEIGHT_PX = 140;
const SHOWN_SECONDS_MIN = 60;
const LINES = [
  ['Sent', '#2f6f5e'],
  ['Delivered', '#c07a2c'],
  ['Acknowledged', '#4a6fb5'],
] as const;

/** Messages per second over time. The time axis grows from one minute to five as samples arrive. */
export function RateChart({ points }: { readonly points: readonly RatePoint[] }) {
  const place = useRef<HTMLDivElement>(null);
  const chart = useRef<uPlot | undefined>(undefined);
  useEffect(() => {
    const { current } = place;
    if (current === null) return;
    const color = getComputedStyle(current).color;
    const axis = { stroke: color, grid: { stroke: `color-mix(in srgb, ${color} 15%, transparent)` } };
    const plot = new uPlot(
      {
        width: current.clientWidth,
        height: HEIGHT_PX,
        series: [{}, ...LINES.map(([label, stroke]) => ({ label, stroke, width: 2 }))],
        axes: [axis, { ...axis, size: 60 }],
        scales: {
          x: { range: (_chart, oldest, newest) => [Math.min(oldest, newest - SHOWN_SECONDS_MIN), newest] },
          y: { range: (_chart, _least, most) => [0, Math.max(1, most * 1.1)] },
        },
        cursor: { drag: { setScale: false } },
      },
      dataOf([]),
      current,
    );
    chart.current = plot;
    const resized = new ResizeObserver(() => plot.setSize({ width: current.clientWidth, height: HEIGHT_PX }));
    resized.observe(current);
    return () => {
      resized.disconnect();
      plot.destroy();
    };
  }, []);
  useEffect(() => chart.current?.setData(dataOf(points)), [points]);
  return <div class="chart" ref={place} />;
}

function dataOf(points: readonly RatePoint[]): uPlot.AlignedData {
  return [
    points.map(({ at }) => at),
    points.map(({ sent }) => sent),
    points.map(({ delivered }) => delivered),
    points.map(({ acknowledged }) => acknowledged),
  ];
}
