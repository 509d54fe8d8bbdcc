// Measures how the broker's CPU time grows with the number of resources: run.ts [--only kind,kind] [--sizes 1000,10000] [--trace]
import { setMaxListeners } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { AMQP_KINDS } from './amqp.ts';
import { AWS_KINDS } from './aws.ts';
import { BrokerProcess } from './broker-process.ts';
import { Client, type Kind } from './client.ts';
import { NATIVE_KINDS } from './native.ts';
import { addBystanders, BYSTANDERS_MAX, PATHS, type Path, type Step } from './paths.ts';
import { PUBSUB_KINDS } from './pubsub.ts';
import { SERVICE_BUS_KINDS } from './service-bus.ts';

const KINDS = Object.entries({
  ...AWS_KINDS,
  ...PUBSUB_KINDS,
  ...AMQP_KINDS,
  ...SERVICE_BUS_KINDS,
  ...NATIVE_KINDS,
});
const NAMES = [...KINDS.map(([name]) => name), ...PATHS.map(rowOf)];
const PHASES = ['create', 'list', 'use', 'reopen', 'delete'] as const;
/** A phase is flagged when its cost grows this many times faster than the size. */
const GROWTH_FACTOR_MAX = 2.5;
/** Garbage collection and compilation dominate shorter times, so they are never flagged. */
const NOISE_MS = 200;
/** A path's cost is that of its cheapest round, because checkpoints and garbage collection add to the others. */
const ROUNDS = 4;
const MESSAGES_PER_ROUND = 50;
/** A path is flagged when a message costs this many times more among the larger number of resources. */
const PATH_RATIO_MAX = 2;

/** CPU milliseconds by phase. */
type Costs = Map<string, number>;

async function measure(broker: BrokerProcess, kind: Kind, size: number, store: string): Promise<Costs> {
  const costs: Costs = new Map();
  let client = new Client((await broker.ask({ open: store })).ports);
  try {
    await kind.prepare?.(client, size);
    for (const phase of PHASES) {
      if (phase !== 'reopen' && kind[phase] === undefined) continue;
      const before = await broker.ask();
      if (phase === 'reopen') {
        client.close();
        client = new Client((await broker.ask({ open: store })).ports);
      } else await kind[phase]?.(client, size);
      costs.set(phase, (await broker.ask()).cpuMs - before.cpuMs);
    }
    return costs;
  } finally {
    client.close();
  }
}

/** Prints the rows of one kind. Returns whether all its phases grow about linearly. */
async function compare(
  name: string,
  kind: Kind,
  sizes: readonly number[],
  broker: BrokerProcess,
): Promise<boolean> {
  const [small = 0, large = 0] = sizes.map((size) => Math.min(size, kind.sizeMax ?? size));
  const run = (size: number): Promise<Costs> =>
    measure(broker, kind, size, mkdtempSync(join(folder, 'store-')));
  // The first run warms up the JIT compiler, which would make the small size look expensive.
  await run(small);
  const [smallCosts, largeCosts] = [await run(small), await run(large)];
  let isLinear = true;
  for (const [phase, largeMs] of largeCosts) {
    const smallMs = smallCosts.get(phase) ?? 0;
    const ratio = largeMs / smallMs;
    const isFlagged = largeMs > NOISE_MS && ratio > (large / small) * GROWTH_FACTOR_MAX;
    if (isFlagged) isLinear = false;
    printRow(
      name,
      phase,
      [smallMs.toFixed(0), largeMs.toFixed(0), ratio.toFixed(1)],
      isFlagged ? '  superlinear' : '',
    );
  }
  return isLinear;
}

function rowOf({ name }: Path): string {
  return `path-${name}`;
}

async function costOfRound(broker: BrokerProcess, step: Step): Promise<number> {
  let cheapestMs = Infinity;
  for (let round = 0; round < ROUNDS; round++) {
    const before = await broker.ask();
    for (let i = 0; i < MESSAGES_PER_ROUND; i++) await step();
    cheapestMs = Math.min(cheapestMs, (await broker.ask()).cpuMs - before.cpuMs);
  }
  return cheapestMs;
}

/** Prints the cost of each path among few and many other resources. Returns whether it stays about the same for all. */
async function comparePaths(
  paths: readonly Path[],
  sizes: readonly number[],
  broker: BrokerProcess,
): Promise<boolean> {
  const [small = 0, large = 0] = sizes.map((size) => Math.min(size, BYSTANDERS_MAX));
  const { ports, listeners } = await broker.ask({
    open: mkdtempSync(join(folder, 'store-')),
    isTraced: values.trace,
  });
  const endpoint = { port: (listener: string): number => listeners[listener] ?? 0 };
  const client = new Client(ports);
  const clients = new AbortController();
  setMaxListeners(0, clients.signal);
  try {
    await addBystanders(client, 'few', small);
    const measured = [];
    for (const path of paths) {
      const step = await path.open(endpoint, path.name, clients.signal);
      measured.push({ path, step, smallMs: await costOfRound(broker, step) });
    }
    // The broker has closed the idle connections by now.
    client.close();
    await addBystanders(client, 'many', large - small);
    let isFlat = true;
    for (const { path, step, smallMs } of measured) {
      const largeMs = await costOfRound(broker, step);
      const isFlagged = largeMs / smallMs > PATH_RATIO_MAX;
      if (isFlagged) isFlat = false;
      const cells = [smallMs.toFixed(0), largeMs.toFixed(0), (largeMs / smallMs).toFixed(1)];
      printRow(rowOf(path), 'use', cells, isFlagged ? '  grows' : '');
    }
    return isFlat;
  } finally {
    clients.abort();
    client.close();
  }
}

function printRow(kind: string, phase: string, cells: readonly string[], note = ''): void {
  console.log(kind.padEnd(37) + phase.padEnd(7) + cells.map((cell) => cell.padStart(18)).join('') + note);
}

function fail(message: string): never {
  console.error(message);
  process.exit(2);
}

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: '' },
    sizes: { type: 'string', default: '1000,10000' },
    trace: { type: 'boolean', default: false },
  },
});
const sizes = values.sizes.split(',').map(Number);
const [first = 0, second = 0] = sizes;
if (sizes.length !== 2 || !sizes.every(Number.isInteger) || first < 1 || second <= first)
  fail(`--sizes needs two rising whole numbers, such as 1000,10000, but got '${values.sizes}'.`);
const only = values.only.split(',');
for (const prefix of only) {
  if (!NAMES.some((name) => name.startsWith(prefix)))
    fail(`--only '${prefix}' matches no kind. The kinds are: ${NAMES.join(', ')}.`);
}

const folder = mkdtempSync(join(tmpdir(), 'polymq-growth-'));
const broker = new BrokerProcess();
try {
  printRow('kind', 'phase', [...sizes.map((size) => `CPU ms at ${size}`), 'ratio']);
  for (const [name, kind] of KINDS) {
    if (!only.some((prefix) => name.startsWith(prefix))) continue;
    const isLinear = await compare(name, kind, sizes, broker).catch((caught: unknown) => {
      console.error(`${name}: ${String(caught)}`);
      return false;
    });
    if (!isLinear) process.exitCode = 1;
  }
  const paths = PATHS.filter((path) => only.some((prefix) => rowOf(path).startsWith(prefix)));
  if (paths.length > 0 && !(await comparePaths(paths, sizes, broker))) process.exitCode = 1;
} finally {
  await broker.stop();
  rmSync(folder, { recursive: true, force: true });
}
