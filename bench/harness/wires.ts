import { polymq } from '../server/polymq.js';
import type { Contender } from '../server/server.js';
import { measure, noteOf, rate, serverMicros, type Measured, type MeasureRequest } from './measure.js';
import type { BenchOptions } from './options.js';
import { productMain } from './paths.js';
import { BASELINE, type Row } from './report.js';
import type { Against, WireMeasure } from './wire-measures.js';

/** A peer's drain is cut short, because its rate shows early and only Polymq is checked for lost messages. */
const PEER_DRAIN_SECONDS_MAX = 6;
const QUICK_PEER_DRAIN_SECONDS_MAX = 2;
export const BASELINE_RATIO_MIN = 0.9;

export interface Measurement {
  readonly rows: readonly Row[];
  readonly details: readonly Measured[];
}

/** Measures the throughput of Polymq and its peers in alternating runs. */
export async function measureWire(wire: WireMeasure, options: BenchOptions): Promise<Measurement> {
  const { id, load, messagesMax, ours = polymq, variant } = wire;
  const peers = wire.against.filter(({ contender }) => wanted(contender, options));
  const baseline = baselineOf(wire, options);
  const common = { wire: wire.wire, options, messagesMax, load };
  const peerDrainSeconds = options.quick ? QUICK_PEER_DRAIN_SECONDS_MAX : PEER_DRAIN_SECONDS_MAX;
  const requests = new Map<Contender, MeasureRequest>();
  for (const { contender, load: peerLoad = load, wire: peerWire = wire.wire } of peers) {
    const drainSecondsMax = contender.isCeiling === true ? 0 : peerDrainSeconds;
    requests.set(contender, { ...common, contender, load: peerLoad, wire: peerWire, drainSecondsMax });
  }
  for (const contender of [baseline[0]?.contender, variant?.contender, ours])
    if (contender !== undefined) requests.set(contender, { ...common, contender });
  const details = await measure([...requests.values()]);
  const resultOf = (contender: Contender) => details[[...requests.keys()].indexOf(contender)] as Measured;

  const rowsOf = (title: string, own: Measured, phase: number, all: readonly Against[]): Row[] => {
    const base = { id, measure: title, unit: 'msg/s', ours: rate(own, phase) };
    const compared = all.filter((one) => one.phase === phase);
    if (compared.length === 0) return [{ ...base, against: '', other: undefined, note: noteOf(own, phase) }];
    return compared.map(({ contender, atLeast }) => ({
      ...base,
      against: contender.name,
      other: rate(resultOf(contender), phase),
      // Only one of a cluster's processes is measured.
      cpuMicros: ours.isCluster
        ? undefined
        : { ours: serverMicros(own, phase), other: serverMicros(resultOf(contender), phase) },
      target: atLeast === undefined ? undefined : { kind: 'at-least', value: atLeast },
      note: `${noteOf(own, phase)}; ${noteOf(resultOf(contender), phase)}`,
    }));
  };
  const rows = wire.phases.flatMap((title, phase) =>
    rowsOf(title, resultOf(ours), phase, [...peers, ...baseline]),
  );
  if (variant !== undefined) {
    const { title, contender, atLeast } = variant;
    const compared = peers.map((one) => (one.atLeast === undefined ? one : { ...one, atLeast }));
    rows.push(...rowsOf(title, resultOf(contender), 0, compared));
  }
  return { rows, details };
}

/** With `--baseline`, every phase is also compared with that build, which runs with the same settings. */
function baselineOf({ ours = polymq, phases }: WireMeasure, { baseline }: BenchOptions): Against[] {
  if (baseline === undefined) return [];
  const contender: Contender = { ...ours, name: BASELINE, start: () => ours.start(productMain(baseline)) };
  return phases.map((_, phase) => ({ contender, phase, atLeast: BASELINE_RATIO_MIN }));
}

/** Whether `--peers` selects a contender. The bare servers always take part. */
export function wanted(contender: Contender, options: BenchOptions): boolean {
  return contender.isCeiling === true || options.peers.includes(contender.name);
}
