// The process that generates load. Each line of its input is a job, which it answers with a line of JSON.
import { createInterface } from 'node:readline';
import { END_OF_ANSWER } from '../harness/client-process.js';
import { loadOfRound } from '../real/round.js';
import { amqpKeys } from './amqp-keys.js';
import { amqpBoth, amqpFlood, amqpLatency, amqpPublishThenConsume, amqpTransient } from './amqp.js';
import { amqpFanOut, amqpTopic } from './amqp-routes.js';
import { jetStreamClientBoth } from './jetstream-client.js';
import type { JobAnswer, Load, LoadJob } from './job.js';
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
  'amqp-groups': (context) => amqpKeys(context, { 'x-group-mode': 'ordered' }),
  'amqp-keys': (context) => amqpKeys(context, {}),
  'amqp-latency': amqpLatency,
  'amqp-publish': amqpPublishThenConsume,
  'amqp-topic': amqpTopic,
  'amqp-transient': amqpTransient,
  'amqplib-one-at-a-time': async (context) => (await import('../real/amqplib.js')).oneAtATime(context),
  'amqplib-one-at-a-time-both-ways': async (context) =>
    (await import('../real/amqplib.js')).oneAtATimeBothWays(context),
  'amqplib-six-queues': async (context) => (await import('../real/amqplib.js')).sixQueues(context),
  'aws-sdk': loadOfRound(() => import('../real/aws-sdk.js')),
  'google-client': loadOfRound(() => import('../real/google-client.js')),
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
  'service-bus-sdk': loadOfRound(() => import('../real/service-bus-sdk.js')),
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

// The libraries must not look for a cloud's metadata server, or for an emulator other than the one that they are given.
process.env['METADATA_SERVER_DETECTION'] = 'none';
process.env['AWS_EC2_METADATA_DISABLED'] = 'true';
delete process.env['PUBSUB_EMULATOR_HOST'];

async function run(job: LoadJob, label: string): Promise<JobAnswer> {
  try {
    const load = LOADS[job.load];
    if (load === undefined) throw new Error(`no load is called ${job.load}`);
    return await load({ job, label });
  } catch (error) {
    return { failure: error instanceof Error ? error.message : String(error) };
  }
}

let jobs = 0;
for await (const line of createInterface(process.stdin)) {
  const answer = await run(JSON.parse(line) as LoadJob, `${String(process.pid)}-${String(jobs++)}`);
  console.log(`${JSON.stringify(answer)}\n${END_OF_ANSWER}`);
}
// Sockets of an abandoned drain may still be open.
process.exit(0);
