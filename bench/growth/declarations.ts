// Times `polymq plan` and `apply` for each kind of resource: declarations.ts [--only kind,kind] [--sizes 1000,10000]
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { parseArgs } from 'node:util';
import { stringify } from 'yaml';
import { runProgram } from '../../src/app/cli/program.ts';
import { EXIT } from '../../src/app/cli/terminal/output.ts';
import { SystemClock } from '../../src/base/clock.ts';
import { BrokerProcess } from './broker-process.ts';

/** A step is flagged when its cost grows this many times faster than the size. */
const GROWTH_FACTOR_MAX = 2.5;
/** Garbage collection and compilation dominate shorter times, so they are never flagged. */
const NOISE_MS = 200;

/** A broker's limit. Both sizes are scaled down to it. */
const ROUTES_MAX = 1_000;

/** A file with one resource for each name, and with what they refer to. */
const FILES: Readonly<Record<string, (names: readonly string[]) => object>> = {
  'sqs-queues': (names) => ({
    connectors: { aws: { queues: names.map((name) => ({ name, attributes: { VisibilityTimeout: 60 } })) } },
  }),
  'sns-subscriptions': (names) => ({
    connectors: {
      aws: { queues: names, topics: [{ name: 'all', subscriptions: names.map((queue) => ({ queue })) }] },
    },
  }),
  schedules: (names) => ({
    connectors: {
      aws: {
        queues: ['all'],
        schedules: names.map((name) => ({ name, expression: 'cron(0 9 1 1 ? *)', target: { queue: 'all' } })),
      },
    },
  }),
  'pubsub-subscriptions': (names) => ({
    connectors: { pubSub: { topics: ['all'], subscriptions: names.map((name) => ({ name, topic: 'all' })) } },
  }),
  'service-bus-queues': (queues) => ({ connectors: { serviceBus: { queues } } }),
  'amqp-queues': (queues) => ({ connectors: { amqp: { queues } } }),
  'amqp-bindings': (names) => ({
    connectors: {
      amqp: {
        exchanges: [{ name: 'shop', type: 'topic' }],
        queues: ['all'],
        bindings: names.map((name) => ({ source: 'shop', destination: 'all', routingKey: `${name}.*` })),
      },
    },
  }),
  'amqp-header-bindings': (names) => ({
    connectors: {
      amqp: {
        exchanges: [{ name: 'shop', type: 'headers' }],
        queues: ['all'],
        bindings: names.map((name) => ({ source: 'shop', destination: 'all', arguments: { name } })),
      },
    },
  }),
  'kafka-topics': (topics) => ({ connectors: { kafka: { topics } } }),
  'mqtt-sessions': (names) => ({
    connectors: { mqtt: { sessions: names.map((name) => ({ name, subscriptions: [{ filter: name }] })) } },
  }),
  routes: (names) => ({
    connectors: { native: { queues: ['all', ...names] } },
    routes: names.map((from) => ({ from, to: 'all' })),
  }),
};

const STEPS = [
  { label: 'plan', args: ['plan'], code: EXIT.differs },
  { label: 'apply', args: ['apply'], code: 0 },
  { label: 'plan again', args: ['plan'], code: 0 },
  { label: 'remove', args: ['apply', '--prune'], code: 0, isEmpty: true },
];

/** In milliseconds. */
interface Cost {
  readonly commandCpu: number;
  readonly brokerCpu: number;
  readonly elapsed: number;
}

async function measure(content: object): Promise<readonly Cost[]> {
  const { ports } = await broker.ask({ open: mkdtempSync(join(folder, 'store-')) });
  const path = join(folder, 'shop.yaml');
  const costs: Cost[] = [];
  for (const { args, code, isEmpty = false } of STEPS) {
    writeFileSync(path, stringify(isEmpty ? {} : content, { aliasDuplicateObjects: false }));
    const before = await broker.ask();
    const usage = process.cpuUsage();
    const startedAt = performance.now();
    const exited = await runProgram([...args, path], {
      environment: { POLYMQ_API: `http://127.0.0.1:${ports.api}` },
      out: () => undefined,
      error: (text) => void process.stderr.write(text),
      input: () => Readable.from([]),
      clock: new SystemClock(),
    });
    if (exited !== code) throw new Error(`polymq ${args.join(' ')} exited with ${exited}`);
    const elapsed = performance.now() - startedAt;
    const { user, system } = process.cpuUsage(usage);
    const brokerCpu = (await broker.ask()).cpuMs - before.cpuMs;
    costs.push({ commandCpu: (user + system) / 1000, brokerCpu, elapsed });
  }
  return costs;
}

/** Prints the rows of one kind. Returns whether all its steps grow about linearly. */
async function compare(kind: string, fileOf: (names: readonly string[]) => object): Promise<boolean> {
  const share = kind === 'routes' ? Math.min(1, ROUTES_MAX / large) : 1;
  const run = (size: number): Promise<readonly Cost[]> =>
    measure(fileOf(Array.from({ length: size * share }, (_, i) => `res-${i}`)));
  // The first run warms up the JIT compiler, which would make the small size look expensive.
  await run(small);
  const smallCosts = await run(small);
  let isLinear = true;
  for (const [i, { commandCpu, brokerCpu, elapsed }] of (await run(large)).entries()) {
    const smallMs = smallCosts[i]?.brokerCpu ?? 0;
    const isFlagged = brokerCpu > NOISE_MS && brokerCpu / smallMs > (large / small) * GROWTH_FACTOR_MAX;
    if (isFlagged) isLinear = false;
    const cells = [smallMs, brokerCpu, commandCpu, elapsed].map((ms) => ms.toFixed(0));
    printRow(share === 1 ? kind : `${kind} (${share} as many)`, STEPS[i]?.label ?? '', [
      ...cells,
      isFlagged ? 'superlinear' : '',
    ]);
  }
  return isLinear;
}

function printRow(kind: string, step: string, cells: readonly string[]): void {
  console.log(
    (kind.padEnd(22) + step.padEnd(11) + cells.map((cell) => cell.padStart(24)).join('')).trimEnd(),
  );
}

const { values } = parseArgs({
  options: { only: { type: 'string', default: '' }, sizes: { type: 'string', default: '1000,10000' } },
});
const [small = 0, large = 0] = values.sizes.split(',').map(Number);
const kinds = Object.entries(FILES).filter(([kind]) =>
  values.only.split(',').some((one) => kind.startsWith(one)),
);
if (kinds.length === 0 || !(small >= 1 && large > small)) {
  console.error(`--sizes needs two rising numbers, and --only some of ${Object.keys(FILES).join(', ')}.`);
  process.exit(2);
}

const folder = mkdtempSync(join(tmpdir(), 'polymq-declarations-'));
const broker = new BrokerProcess();
try {
  const headings = [`broker CPU ms at ${small}`, `broker CPU ms at ${large}`, 'command CPU ms', 'elapsed ms'];
  printRow('kind', 'step', headings);
  for (const [kind, fileOf] of kinds) if (!(await compare(kind, fileOf))) process.exitCode = 1;
} finally {
  await broker.stop();
  rmSync(folder, { recursive: true, force: true });
}
