import { createRequire } from 'node:module';
import type { Metric, Registry } from 'prom-client';
import type { MetricSample } from '../base/duration-histogram.ts';
import { nextTurn } from '../base/turn.ts';
import type { MetricFamily } from '../connectors/kit/connector.ts';

/** Prometheus's text format. */
export const METRICS_CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

/** A metric with more samples than this is formatted in an event loop turn of its own. */
const SAMPLES_WITHOUT_PAUSE_MAX = 100;

type Read = () => number | readonly MetricSample[];

/** The metrics of one broker. Their values are plain numbers that the broker keeps anyway, and a scrape reads them. Names are given without `polymq_`. */
export class MetricSet {
  readonly #readers: (() => MetricFamily)[] = [];

  gauge(name: string, help: string, read: Read): void {
    this.#add('gauge', name, help, read);
  }

  counter(name: string, help: string, read: Read): void {
    this.#add('counter', name, help, read);
  }

  histogram(name: string, help: string, read: Read): void {
    this.#add('histogram', name, help, read);
  }

  /** Reads every value at once, and then formats these metrics and `more` in slices. The first call loads prom-client. */
  async render(more: readonly MetricFamily[] = []): Promise<string> {
    const families = merged([...this.#readers.map((read) => read()), ...more]);
    // prom-client's default registry is global, and one process can run several brokers.
    const registry = new (loadRegistry())();
    const texts: string[] = [];
    for (const family of families) {
      if (family.samples.length > SAMPLES_WITHOUT_PAUSE_MAX) await nextTurn();
      registry.registerMetric(collectorOf(family));
      texts.push(await registry.getSingleMetricAsString(family.name));
    }
    return `${texts.join('\n\n')}\n`;
  }

  #add(type: MetricFamily['type'], name: string, help: string, read: Read): void {
    const samples = (): readonly MetricSample[] => {
      const value = read();
      return typeof value === 'number' ? [{ value }] : value;
    };
    const current = type === 'gauge' ? samples : neverFalling(samples);
    this.#readers.push(() => ({ name: `polymq_${name}`, help, type, samples: current() }));
  }
}

/** A connector may add series to a metric of the broker, which keeps its help text. */
function merged(families: readonly MetricFamily[]): Iterable<MetricFamily> {
  const byName = new Map<string, MetricFamily>();
  for (const family of families) {
    const first = byName.get(family.name);
    byName.set(family.name, first ? { ...first, samples: [...first.samples, ...family.samples] } : family);
  }
  return byName.values();
}

/** Loading all of prom-client would hold the event loop for 60 ms. Its registry alone takes 4 ms. */
function loadRegistry(): typeof Registry {
  return createRequire(import.meta.url)('prom-client/lib/registry.js') as typeof Registry;
}

/** A registry asks a metric only for `name` and `get`. prom-client's Histogram class cannot take counts that are already in buckets. */
function collectorOf({ name, help, type, samples }: MetricFamily): Metric {
  const values = samples.map(({ suffix = '', labels, value }) => ({
    metricName: name + suffix,
    labels,
    value,
  }));
  return { name, get: () => Promise.resolve({ name, help, type, values }) } as unknown as Metric;
}

/**
 * A cluster node's totals fall when it hands a partition over. Prometheus would take that for a restart and count the rest
 * again. So a scrape that sees a value fall adds nothing, and later scrapes continue from the new values.
 */
function neverFalling(read: () => readonly MetricSample[]): () => MetricSample[] {
  const series = new Map<string, { last: number; offset: number }>();
  return () => {
    const rows = read().map((sample) => {
      const key = JSON.stringify([sample.suffix, sample.labels]);
      const state = series.getOrInsertComputed(key, () => ({ last: 0, offset: 0 }));
      return { sample, state };
    });
    const hasFallen = rows.some(({ sample, state }) => sample.value < state.last);
    return rows.map(({ sample, state }) => {
      if (hasFallen) state.offset += state.last - sample.value;
      state.last = sample.value;
      return { ...sample, value: sample.value + state.offset };
    });
  };
}
