// The well-behaved clients: parts of the soak test's load, in a process of their own.
import type { Ports } from '../server/server.ts';
import { Load } from '../soak/load.ts';
import { PROTOCOLS } from '../soak/protocols.ts';

export interface BystanderOptions {
  readonly ports: Ports;
  readonly protocols: readonly string[];
  /** Factor for the soak test's rates. */
  readonly rate: number;
}

/** What happened since the last report. */
export interface BystanderReport {
  readonly errors: readonly string[];
  readonly received: number;
  /** From send to receipt, in the slowest flow. */
  readonly p99Ms: number;
  readonly slowestFlow: string;
}

const ROUND_SECONDS = 0.02;
const DRAIN_SECONDS_MAX = 30;

const { ports, protocols, rate } = JSON.parse(process.argv[2] ?? '') as BystanderOptions;
const load = new Load({ port: (listener) => ports[listener] ?? 0 });
let questions = 0;
let reported = 0;
process.on('message', () => questions++);
process.on('disconnect', () => process.exit());

async function report(): Promise<BystanderReport> {
  await load.drain(DRAIN_SECONDS_MAX);
  const errors = load.errors.first.splice(0);
  load.errors.count = 0;
  if (load.missing() > 0) errors.push(`${load.missing()} confirmed messages did not arrive`);
  const flows = [...load.flows.values()];
  const received = flows.reduce((sum, { counts }) => sum + counts.received, 0) - reported;
  reported += received;
  const p99s = [...load.flows].map(([slowestFlow, flow]) => ({
    slowestFlow,
    p99Ms: flow.history.takeP99Ms() || 0,
  }));
  return { errors, received, ...p99s.reduce((worst, one) => (one.p99Ms > worst.p99Ms ? one : worst)) };
}

for (const name of protocols) await PROTOCOLS[name]?.(load);
for (;;) {
  await load.run(ROUND_SECONDS, rate);
  const sent = [...load.flows.values()].reduce((sum, { counts }) => sum + counts.sent, 0);
  // A report without a message would prove nothing.
  if (questions === 0 || sent === reported) continue;
  questions--;
  process.send?.(await report());
}
