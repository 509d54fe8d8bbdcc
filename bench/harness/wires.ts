import { resolve } from 'node:path';
import { latency, measure, noteOf, rate, type Measured, type MeasureRequest } from './measure.js';
import type { BenchOptions } from './options.js';
import type { Row } from './report.js';
import type { LATENCY_MEASURES, WireMeasure } from './wire-measures.js';
import { polymq } from '../server/polymq.js';
import type { Contender, Server } from '../server/server.js';

/** How long a peer's drain may take: its rate shows soon, and losses are our promise, not its. */
const PEER_DRAIN_SECONDS_MAX = 6;

const BASELINE = 'baseline';
const BASELINE_RATIO_MIN = 0.9;

const LATENCY_P50_MS_MAX = 2;
const LATENCY_P99_MS_MAX = 10;

export interface Measurement {
  readonly rows: readonly Row[];
  readonly details: readonly Measured[];
}

/** Adds another build of Polymq, run in the same way as ours, to what a measure is compared with. */
function withBaseline(wire: WireMeasure, folder: string): WireMeasure {
  const ours = wire.ours ?? polymq;
  const start = (): Promise<Server> => ours.start(resolve(folder, 'dist/app/main.js'));
  const contender: Contender = { ...ours, name: BASELINE, start };
  const phases = wire.phases.map((_, phase) => ({ contender, phase, atLeast: BASELINE_RATIO_MIN }));
  return { ...wire, against: [...wire.against, ...phases] };
}

export async function measureWire(given: WireMeasure, options: BenchOptions): Promise<Measurement> {
  const wire = options.baseline === undefined ? given : withBaseline(given, options.baseline);
  const common = { wire: wire.wire, options, messagesMax: wire.messagesMax };
  const others = new Map<Contender, MeasureRequest>();
  for (const { contender, load = wire.load } of wire.against) {
    const drainSecondsMax = contender.isCeiling === true ? 0 : PEER_DRAIN_SECONDS_MAX;
    if (contender.name === BASELINE) others.set(contender, { ...common, contender, load });
    else if (wanted(contender, options))
      others.set(contender, { ...common, contender, load, drainSecondsMax });
  }
  const details = await measure([
    ...others.values(),
    { ...common, contender: wire.ours ?? polymq, load: wire.load },
  ]);
  const measured = new Map([...others.keys()].map((contender, at) => [contender, details[at]]));
  const ours = details.at(-1) as Measured;
  const { bound } = wire;
  const rows = wire.phases.flatMap((title, phase): Row[] => {
    const base = { id: wire.id, measure: title, unit: 'msg/s', ours: rate(ours, phase) };
    const compared = wire.against.filter((one) => one.phase === phase && measured.has(one.contender));
    if (compared.length === 0) {
      const target =
        bound === undefined || phase > 0 ? undefined : ({ kind: 'at-least', value: bound } as const);
      const against = target === undefined ? 'nothing' : '';
      return [{ ...base, against, other: undefined, target, note: noteOf(ours, phase) }];
    }
    return compared.map((one): Row => {
      const other = measured.get(one.contender);
      return {
        ...base,
        against: one.contender.name,
        other: other === undefined ? undefined : rate(other, phase),
        target: one.atLeast === undefined ? undefined : { kind: 'at-least', value: one.atLeast },
        note: [noteOf(ours, phase), other === undefined ? '' : noteOf(other, phase)].join('; '),
      };
    });
  });
  return { rows, details };
}

type LatencyMeasure = (typeof LATENCY_MEASURES)[number];

export async function measureLatency(
  one: LatencyMeasure,
  deviceP99Ms: number,
  options: BenchOptions,
): Promise<Measurement> {
  const { load, wire, peer } = one;
  const contenders = [
    'ours' in one ? one.ours : polymq,
    ...(peer !== undefined && wanted(peer, options) ? [peer] : []),
  ];
  const details = await measure(contenders.map((contender) => ({ contender, load, wire, options })));
  const [ours, theirs] = details as [Measured, Measured?];
  const peerNote =
    theirs === undefined
      ? ''
      : `; ${noteOf(theirs, 0)}, ${(latency(theirs, 0, 'p50') ?? Number.NaN).toFixed(2)} / ${(latency(theirs, 0, 'p99') ?? Number.NaN).toFixed(2)} ms`;
  const bounds = {
    p50: 'p50MsMax' in one ? one.p50MsMax : LATENCY_P50_MS_MAX,
    p99: LATENCY_P99_MS_MAX + deviceP99Ms,
  };
  const notes = {
    p50: noteOf(ours, 0) + peerNote,
    p99: `10 ms + fdatasync p99 of ${deviceP99Ms.toFixed(2)} ms`,
  };
  const rows = (['p50', 'p99'] as const).flatMap((which): Row[] => {
    const base = {
      id: one.id,
      measure: `${one.title} end-to-end at 200/s, ${which}`,
      unit: 'ms',
      ours: latency(ours, 0, which),
    };
    const bounded: Row = {
      ...base,
      against: '',
      other: undefined,
      target: { kind: 'at-most', value: Number(bounds[which].toFixed(2)) },
      note: notes[which],
    };
    if (theirs === undefined || !('noWorse' in one)) return [bounded];
    const other = latency(theirs, 0, which);
    return [
      bounded,
      { ...base, against: theirs.contender, other, target: { kind: 'at-most', value: 1 } },
      {
        ...base,
        measure: `${base.measure}, in the first seconds of a process`,
        ours: ours.warmUp?.phases[0]?.latencyMs?.[which],
        against: theirs.contender,
        other: theirs.warmUp?.phases[0]?.latencyMs?.[which],
        target: undefined,
      },
    ];
  });
  return { rows, details };
}

/** Whether a contender takes part; ceilings always do. */
export function wanted(contender: Contender, options: BenchOptions): boolean {
  return contender.isCeiling === true || options.peers.includes(contender.name);
}
