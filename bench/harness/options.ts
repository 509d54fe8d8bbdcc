import { existsSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { productMain } from './paths.ts';

export interface BenchOptions {
  /** Prefixes of the ids to run. Empty means all. */
  readonly only: readonly string[];
  /** Names of the peers to compare with. */
  readonly peers: readonly string[];
  /** The built checkout to measure, if it is not this one. */
  readonly build: string | undefined;
  /** Another built checkout of Polymq to compare with. */
  readonly baseline: string | undefined;
  /** The Node.js that runs it, where it is one server. Default: the benchmark's own. */
  readonly baselineNode: string | undefined;
  readonly seconds: number;
  /** The least number of rounds. */
  readonly runs: number;
  /** No further round begins after this many seconds. */
  readonly timeLimit: number;
  /** A factor for the number of records in the Kafka rows, and of a cluster's definitions. */
  readonly scale: number;
  /** The rows in the shape of production also measure Polymq with this many I/O threads, unless it is 0. */
  readonly ioThreads: number;
  /** The folder for the CPU profiles of those rows. */
  readonly profile: string | undefined;
  readonly quick: boolean;
  /** Measure only the rows that open the performance page. */
  readonly headline: boolean;
  readonly publish: boolean;
  /** Results files to publish without measuring. */
  readonly publishFrom: readonly string[];
  /** Results files whose ratios are checked against each other. */
  readonly agree: readonly string[];
  readonly help: boolean;
}

const PEERS = [
  'rabbitmq',
  'fauxqs',
  'fauxqs-sqlite',
  'elasticmq',
  'emulator',
  'nats',
  'nats-sync',
  'kafka',
  'mosquitto',
];
const OTHER_SETUPS = [
  'nats-r3',
  'nats-r3-raw',
  'cluster-owner',
  'release',
  'untraced',
  'own-amqp',
  'own-sns',
];
const ALL_PEERS = [...PEERS, ...OTHER_SETUPS];
/** A shorter phase would measure how a server gets up to speed after the other servers' turns. */
const FULL = { seconds: '3', runs: '6', timeLimit: '90' };
const QUICK = { seconds: '0.7', runs: '3', timeLimit: '1' };

export const HELP = `npm run bench -- [options]

  --headline           the rows that open docs/performance.md
  --quick              the main comparisons, with short runs (about five minutes)
  --only LIST          measurements to run, by id or by its first words: start, amqp, sqs, sqs-single, sns,
                       eventbridge, pubsub, service-bus, stomp, mqtt, native, real, kafka, production, core,
                       trace, cluster, memory, latency (default: all)
  --peers LIST         ${PEERS.join(', ')},
                       ${OTHER_SETUPS.join(', ')}, or none (default: all)
  --build DIR          measure the build in DIR/dist instead of this checkout
  --baseline DIR       also measure the build in DIR/dist, with the target of 90 % of its throughput;
                       --baseline . compares Polymq with itself
  --baseline-node FILE run the baseline with this Node.js, in the rows of one server under load
  --seconds N          length of a timed phase (default ${FULL.seconds}; ${QUICK.seconds} with --quick)
  --runs N             the least number of rounds (default ${FULL.runs}; ${QUICK.runs} with --quick)
  --time-limit N       further rounds follow for up to N seconds, until every ratio's confidence interval is
                       within 10 % (default ${FULL.timeLimit}; ${QUICK.timeLimit} with --quick)
  --scale N            multiplies the number of records in the Kafka rows, and of a cluster's definitions (default 1)
  --io-threads N       the production rows also measure Polymq with N I/O threads (default 0: only without)
  --profile DIR        record each server with perf while a production row runs at its full rate
  --publish            write the results into the manual; with --headline, also the chart and the README
  --publish-from LIST  do that with these files from bench/results, without measuring
  --agree LIST         check that the confidence intervals in these files from bench/results overlap
`;

export function parseOptions(args: readonly string[]): BenchOptions {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: 'string', default: '' },
      peers: { type: 'string', default: ALL_PEERS.join() },
      build: { type: 'string' },
      baseline: { type: 'string' },
      'baseline-node': { type: 'string' },
      seconds: { type: 'string' },
      runs: { type: 'string' },
      'time-limit': { type: 'string' },
      agree: { type: 'string', default: '' },
      scale: { type: 'string', default: '1' },
      'io-threads': { type: 'string', default: '0' },
      profile: { type: 'string' },
      quick: { type: 'boolean', default: false },
      headline: { type: 'boolean', default: false },
      publish: { type: 'boolean', default: false },
      'publish-from': { type: 'string', default: '' },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.headline && (values.quick || values.only !== '' || values.baseline !== undefined))
    throw new Error('--headline has fixed rows, so it cannot be combined with --quick, --only or --baseline');
  const defaults = values.quick ? QUICK : FULL;
  return {
    only: list(values.only),
    peers: list(values.peers),
    build: builtCheckout('--build', values.build),
    baseline: builtCheckout('--baseline', values.baseline),
    baselineNode: values['baseline-node'],
    seconds: positive('--seconds', values.seconds ?? defaults.seconds),
    runs: positive('--runs', values.runs ?? defaults.runs),
    timeLimit: positive('--time-limit', values['time-limit'] ?? defaults.timeLimit),
    scale: positive('--scale', values.scale),
    ioThreads: count('--io-threads', values['io-threads']),
    profile: values.profile,
    quick: values.quick,
    headline: values.headline,
    publish: values.publish,
    publishFrom: list(values['publish-from']),
    agree: list(values.agree),
    help: values.help,
  };
}

/** Whether `--only` selects a measurement. */
export function selected(options: BenchOptions, id: string): boolean {
  return options.only.length === 0 || options.only.some((one) => id === one || id.startsWith(`${one}-`));
}

/** The command that repeats a run. Folders of this machine are replaced or left out. */
export function commandOf(options: BenchOptions): string {
  const { quick, headline, only, peers, seconds, runs, timeLimit, scale, ioThreads, baseline } = options;
  const mode = headline ? ['--headline'] : quick ? ['--quick'] : [];
  const usual = parseOptions(mode);
  const flags = [
    ...mode,
    only.length > 0 && `--only ${only.join()}`,
    peers.join() !== usual.peers.join() && `--peers ${peers.join() || 'none'}`,
    seconds !== usual.seconds && `--seconds ${String(seconds)}`,
    runs !== usual.runs && `--runs ${String(runs)}`,
    timeLimit !== usual.timeLimit && `--time-limit ${String(timeLimit)}`,
    scale !== usual.scale && `--scale ${String(scale)}`,
    ioThreads !== usual.ioThreads && `--io-threads ${String(ioThreads)}`,
    options.profile !== undefined && '--profile ../profiles',
    baseline !== undefined && '--baseline ../baseline',
  ].filter((flag) => flag !== false);
  return ['npm run bench', ...(flags.length > 0 ? ['--', ...flags] : [])].join(' ');
}

function list(text: string): string[] {
  return text.split(',').map((part) => part.trim()).filter((part) => part !== '' && part !== 'none'); // prettier-ignore
}

function positive(name: string, text: string): number {
  const value = Number(text);
  if (!(value > 0)) throw new Error(`${name} takes a number above 0, not ${text}`);
  return value;
}

function count(name: string, text: string): number {
  if (!/^\d+$/.test(text)) throw new Error(`${name} takes a whole number, not ${text}`);
  return Number(text);
}

function builtCheckout(name: string, folder: string | undefined): string | undefined {
  if (folder === undefined || existsSync(productMain(folder))) return folder;
  throw new Error(`${name}: ${productMain(folder)} is missing. Run \`npm run build\` in that checkout.`);
}
