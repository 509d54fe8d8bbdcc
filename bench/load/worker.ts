import { processSeconds } from '../harness/cpu.js';
import { withSpareCoreForCompiler } from '../harness/process.js';
import { amqpBoth, amqpFlood, amqpLatency, amqpPublishThenConsume, amqpTransient } from './amqp.js';
import { amqpFanOut, amqpTopic } from './amqp-routes.js';
import { jetStreamClientBoth } from './jetstream-client.js';
import { failed, sleep, type JobResult, type Load, type LoadJob, type Run } from './job.js';
import { mqttLoad } from './mqtt.js';
import { natsBoth, natsBothR3, natsPublish, PENDING_MAX, PUBLISHES_OPEN } from './nats.js';
import { nativeEvents, nativeRequests } from './native-live.js';
import { nativeBoth, nativeLatency, nativeUpstream, nativeUpstream100 } from './native.js';
import { pubsubDeep, pubsubShallow } from './pubsub-backlog.js';
import { http2Echo, pubsubLatency, pubsubPublish1, pubsubPublish100 } from './pubsub.js';
import { amqp10Both } from './amqp10.js';
import { serviceBusBoth } from './service-bus.js';
import { eventBridgePut10 } from './eventbridge.js';
import { snsPublish10, snsRaw10 } from './sns.js';
import { sqsDeep, sqsShallow } from './sqs-backlog.js';
import { BATCH_MAX, httpEcho, sqsLatency, sqsSend1, sqsSend10, sqsSendOnly } from './sqs.js';
import { stompBoth } from './stomp.js';

/** The windows of the AMQP and JetStream loads. Their consumers keep receiving while they acknowledge, hence two downstreams. */
const PEERS_WINDOWS = { sent: PUBLISHES_OPEN, received: PENDING_MAX, downstreams: 2 };

const LOADS: Readonly<Record<string, Load>> = {
  'amqp-both': amqpBoth,
  'amqp10-both': amqp10Both,
  'amqp-both-json': (context) => amqpBoth(context, 'json'),
  'amqp-both-random': (context) => amqpBoth(context, 'random'),
  'amqp-fanout': amqpFanOut,
  'amqp-flood': amqpFlood,
  'amqp-latency': amqpLatency,
  'amqp-publish': amqpPublishThenConsume,
  'amqp-topic': amqpTopic,
  'amqp-transient': amqpTransient,
  'http-echo': httpEcho,
  'http2-echo': http2Echo,
  'jetstream-client-both': jetStreamClientBoth,
  'mqtt-durable': mqttLoad({ qos: 1, copies: 1, clean: false }),
  'mqtt-fanout': mqttLoad({ qos: 0, copies: 10, clean: true }),
  'mqtt-qos1': mqttLoad({ qos: 1, copies: 1, clean: true }),
  'native-both': nativeBoth,
  'native-both-json': (context) => nativeBoth(context, 'json'),
  'native-both-json-even': (context) => nativeBoth(context, 'json', PEERS_WINDOWS),
  'native-events': nativeEvents,
  'native-latency': nativeLatency,
  'native-requests': nativeRequests,
  'native-upstream': nativeUpstream,
  'native-upstream100': nativeUpstream100,
  'nats-both': natsBoth,
  'nats-both-r3': natsBothR3,
  'nats-publish': natsPublish,
  'pubsub-deep': pubsubDeep,
  'pubsub-latency': pubsubLatency,
  'pubsub-publish1': pubsubPublish1,
  'pubsub-publish100': pubsubPublish100,
  'pubsub-shallow': pubsubShallow,
  'service-bus-both': serviceBusBoth,
  'stomp-both': stompBoth,
  'sns-publish10': snsPublish10,
  'sns-raw10': snsRaw10,
  'eventbridge-put10': eventBridgePut10,
  'sqs-batch': (context) => sqsSendOnly(context, BATCH_MAX),
  'sqs-deep': sqsDeep,
  'sqs-latency': sqsLatency,
  'sqs-send1': sqsSend1,
  'sqs-send10': sqsSend10,
  'sqs-shallow': sqsShallow,
  'sqs-single': (context) => sqsSendOnly(context, 1),
};

/** A run is repeated if other processes used more cores than this. The least disturbed runs count. */
const OTHER_CORES_MAX = 0.2;
const TRIES_MAX = 2;
/** The servers are idle when they use at most one clock tick (10 ms) in a sample. */
const IDLE = { sampleMs: 80, cpuSecondsMax: 0.015, samplesMax: 25 };

/** Runs each job's load against its running server, by turns, and prints their results as one line of JSON. */
async function main(): Promise<void> {
  const jobs = JSON.parse(process.argv[2] ?? '[]') as LoadJob[];
  // The longest warm-up goes first, because an idle Node.js process soon shrinks its heap and slows down again.
  const ordered = [...jobs.entries()].sort(([, a], [, b]) => b.warmUpSeconds - a.warmUpSeconds);
  const open = new Map(ordered.map(([at, job]) => [at, turnsOf(job)]));
  const results: JobResult[] = [];
  while (open.size > 0) {
    for (const [at, turns] of open) {
      await untilIdle(jobs);
      const result = await turns.next().then(({ value }) => value, failed);
      if (result === undefined) continue;
      results[at] = result;
      open.delete(at);
    }
  }
  await new Promise((written) => process.stdout.write(`${JSON.stringify(results)}\n`, written));
}

/** Yields before each timed run, so that the jobs alternate. The warm-up comes first. */
async function* turnsOf(job: LoadJob): AsyncGenerator<undefined, JobResult> {
  const load = LOADS[job.load];
  if (load === undefined) throw new Error(`no load is called ${job.load}`);
  const id = `${String(process.pid)}-${Date.now().toString(36)}`;
  const warmUp = await withSpareCoreForCompiler(job.serverPid, () => warmUpWith(load, job, id));
  const runs: Run[] = [];
  const quiet = () =>
    runs.filter((run) => !job.repeatsDisturbedRuns || otherCores(run) <= OTHER_CORES_MAX).length;
  while (runs.length < job.runs || (quiet() < job.runs && runs.length < job.runs * TRIES_MAX)) {
    yield;
    runs.push(await load({ job, label: `${id}-${String(runs.length)}` }));
  }
  const quietest = runs.toSorted((a, b) => otherCores(a) - otherCores(b)).slice(0, job.runs);
  return { runs: runs.filter((run) => quietest.includes(run)), warmUp };
}

/** The servers share a core, so one that still compiles or collects garbage after its run would slow the next. */
async function untilIdle(jobs: readonly LoadJob[]): Promise<void> {
  const used = (): number => jobs.reduce((sum, { serverPid }) => sum + processSeconds(serverPid), 0);
  for (let sample = 0; sample < IDLE.samplesMax; sample++) {
    const before = used();
    await sleep(IDLE.sampleMs);
    if (used() - before <= IDLE.cpuSecondsMax) return;
  }
}

/**
 * Repeats whole runs, because a compiler discards optimized code when it first sees a queue deleted or a connection
 * closed. Returns the first run.
 */
async function warmUpWith(load: Load, job: LoadJob, id: string): Promise<Run> {
  const end = performance.now() + job.warmUpSeconds * 1000;
  const first = await load({ job, label: `${id}-warm` });
  for (let round = 0; performance.now() < end; round++)
    await load({ job, label: `${id}-warm${String(round)}` });
  return first;
}

function otherCores(run: Run): number {
  return Math.max(...run.phases.map((phase) => phase.otherCores));
}

await main();
// Sockets of an abandoned drain may still be open.
process.exit(0);
