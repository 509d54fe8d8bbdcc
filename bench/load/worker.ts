// The process that generates load. Each line of its input is a job, which it answers with a line of JSON.
import { createInterface } from 'node:readline';
import { END_OF_ANSWER } from '../harness/client-process.ts';
import { loadOfRound } from '../real/round.ts';
import { amqpKeys } from './amqp-keys.ts';
import { amqpBoth, amqpFlood, amqpLatency, amqpPublishThenConsume, amqpTransient } from './amqp.ts';
import { amqpFanOut, amqpTopic } from './amqp-routes.ts';
import { jetStreamClientBoth } from './jetstream-client.ts';
import type { JobAnswer, Load, LoadJob } from './job.ts';
import { mqttLoad } from './mqtt.ts';
import { natsBoth, natsBothR3, natsPublish, PENDING_MAX, PUBLISHES_OPEN } from './nats.ts';
import { nativeEvents, nativeRequests } from './native-live.ts';
import { nativeBoth, nativeLatency, nativeUpstream, nativeUpstream100 } from './native.ts';
import { pubsubDeep, pubsubShallow } from './pubsub-backlog.ts';
import { http2Echo, pubsubLatency, pubsubPublish1, pubsubPublish100 } from './pubsub.ts';
import { amqp10Both } from './amqp10.ts';
import { serviceBusBoth } from './service-bus.ts';
import { eventBridgePut10 } from './eventbridge.ts';
import { snsPublish10, snsRaw10 } from './sns.ts';
import { sqsDeep, sqsShallow } from './sqs-backlog.ts';
import { BATCH_MAX, httpEcho, sqsLatency, sqsSend1, sqsSend10, sqsSendOnly } from './sqs.ts';
import { stompBoth } from './stomp.ts';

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
  'amqplib-one-at-a-time': async (context) => (await import('../real/amqplib.ts')).oneAtATime(context),
  'amqplib-one-at-a-time-both-ways': async (context) =>
    (await import('../real/amqplib.ts')).oneAtATimeBothWays(context),
  'amqplib-six-queues': async (context) => (await import('../real/amqplib.ts')).sixQueues(context),
  'aws-sdk': loadOfRound(() => import('../real/aws-sdk.ts')),
  'google-client': loadOfRound(() => import('../real/google-client.ts')),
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
  'service-bus-sdk': loadOfRound(() => import('../real/service-bus-sdk.ts')),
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
