import { useEffect, useRef, useState } from 'preact/hooks';
import type { Counters, Overview } from './api.js';
import { bytes, count, duration, rate } from './format.js';
import { RateChart } from './rate-chart.js';
import { ratesOf, type Sample } from './rates.js';

/** Five minutes. */
const SAMPLES_MAX = 150;

export interface RatePoint extends Counters {
  /** Seconds since 1970. */
  readonly at: number;
}

/** The whole broker in one line, and what happened in the last minutes. */
export function OverviewStrip({ overview }: { readonly overview: Overview | undefined }) {
  const points = useRates(overview);
  if (overview === undefined) return <section class="strip" aria-busy="true" />;
  const { messages, connections, store } = overview;
  const now = points.at(-1);
  const connected = Object.entries(connections);
  return (
    <section class="strip" aria-label="Broker overview">
      <dl class="figures">
        <Figure name="Ready" value={count(messages.ready)} />
        <Figure name="In flight" value={count(messages.inFlight)} />
        <Figure name="Delayed" value={count(messages.delayed)} />
        <Figure name="Sent" value={rate(now?.sent)} />
        <Figure name="Delivered" value={rate(now?.delivered)} />
        <Figure name="Acknowledged" value={rate(now?.acknowledged)} />
        <Figure
          name="Connections"
          value={count(connected.reduce((sum, [, open]) => sum + open, 0))}
          title={connected.map(([name, open]) => `${name}: ${open}`).join('\n')}
        />
        <Figure name="Memory" value={bytes(overview.memoryBytes)} />
        <Figure name="Store" value={bytes(store.usedBytes)} title={`${bytes(store.freeBytes)} free`} />
        <Figure name="Uptime" value={duration(overview.uptimeSeconds)} />
      </dl>
      <RateChart points={points} />
    </section>
  );
}

function Figure(props: { readonly name: string; readonly value: string; readonly title?: string }) {
  return (
    <div title={props.title}>
      <dt>{props.name}</dt>
      <dd>{props.value}</dd>
    </div>
  );
}

function useRates(overview: Overview | undefined): readonly RatePoint[] {
  const before = useRef<Sample | undefined>(undefined);
  const [points, setPoints] = useState<readonly RatePoint[]>([]);
  useEffect(() => {
    if (overview === undefined) return;
    const sample = { at: performance.now() / 1000, counters: overview.sinceStart };
    const rates = ratesOf(before.current, sample);
    before.current = sample;
    if (rates === undefined) return;
    const point = { at: Date.now() / 1000, ...rates };
    setPoints((all) => [...all.slice(1 - SAMPLES_MAX), point]);
  }, [overview]);
  return points;
}
