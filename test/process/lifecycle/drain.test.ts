import { afterEach, describe, expect, it } from 'vitest';
import { AmqpConnection } from '../../../bench/client/amqp.ts';
import { PubSubConnection } from '../../../bench/client/pubsub.ts';
import { SqsConnection, type SqsReceived } from '../../../bench/client/sqs.ts';
import { PROTOCOLS } from '../../support/uniform-clients/index.ts';
import { native } from '../../support/uniform-clients/native.ts';
import { until } from '../../support/harness/patience.ts';
import { Probe } from '../../support/workload/probe.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { spawnBroker, type BrokerProcess } from '../../support/broker/process.ts';

/** The sends that each protocol completes before the signal. */
const SENT_MIN = 20;

describe('SIGTERM while clients of every protocol are at work', () => {
  const store = temporaryFolder();
  const closing: (() => unknown)[] = [];
  let broker: BrokerProcess | undefined;

  afterEach(async () => {
    for (const close of closing.splice(0)) close();
    await broker?.kill();
    store.remove();
  });

  it('ends their waits and streams as each protocol specifies, exits with 0, and keeps what was confirmed', async () => {
    // A blocked drain would be logged after this long, or would outlast the test.
    broker = await spawnBroker({ folder: store.path, environment: { SHUTDOWN_GRACE_MS: '600000' } });
    const before = broker.lines.length;
    const waits = await waitOnEveryWire(broker, (close) => closing.push(close));
    const probes = PROTOCOLS.map((protocol) => new Probe(protocol));
    closing.push(() => probes.forEach((probe) => probe.cut()));
    for (const probe of probes) await probe.connect(broker);
    const senders = Promise.allSettled(probes.map(sendUntilRefused));
    await until('sends of every protocol', () =>
      probes.every(({ history }) => history.counts.confirmed >= SENT_MIN),
    );

    expect(await broker.kill('SIGTERM')).toEqual({ code: 0, signal: null });

    await senders;
    expect(await waits.ended).toEqual({
      sqs: [],
      amqp: expect.stringMatching(/320.*CONNECTION_FORCED/),
      pubsub: expect.stringMatching(/^14 .*should be recreated/),
      native: 0,
    });
    expect(broker.errorOutput()).toBe('');
    // The probes' queues have no policy.
    const lines = broker.lines.slice(before).filter((line) => line['strictPoint'] !== 'sqs-sender-policy');
    expect(lines.filter(({ level }) => level === 'warn' || level === 'error')).toEqual([]);

    broker = await spawnBroker({ folder: store.path });
    for (const probe of probes) {
      await probe.connect(broker);
      await probe.receiveAll();
    }
  });
});

/** Starts a wait in each protocol for a message that never comes, and returns how each ended. */
async function waitOnEveryWire(broker: BrokerProcess, onOpen: (close: () => void) => void) {
  const sqs = await SqsConnection.open(broker.port('aws'));
  onOpen(() => sqs.close());
  const queueUrl = await sqs.createQueue('idle');
  const polled = sqs.call<{ Messages?: SqsReceived[] }>('ReceiveMessage', {
    QueueUrl: queueUrl,
    WaitTimeSeconds: 20,
  });

  const amqpClosed = deferredText();
  const amqp = await AmqpConnection.open({ port: broker.port('amqp'), onClose: amqpClosed.end });
  onOpen(() => amqp.close());
  await amqp.declareQueue('idle');
  await amqp.consume('idle');

  const pubsub = await PubSubConnection.open(broker.port('gcp'));
  onOpen(() => pubsub.close());
  await pubsub.createTopic('projects/p/topics/idle');
  await pubsub.createSubscription('projects/p/subscriptions/idle', 'projects/p/topics/idle');
  const pullEnded = deferredText();
  pubsub.streamingPull({
    subscription: 'projects/p/subscriptions/idle',
    onMessages: () => undefined,
    onEnd: ({ status, message }) => pullEnded.end(`${status} ${message}`),
  });

  const client = await native.connect(broker);
  onOpen(() => client.cut());
  const got = client.native.downstream().get('idle', { MaxItems: 1, WaitTimeout: 600_000 });

  const ended = Promise.all([polled, amqpClosed.text, pullEnded.text, got]).then(
    ([{ Messages = [] }, amqpText, pubsubText, poll]) => ({
      sqs: Messages,
      amqp: amqpText,
      pubsub: pubsubText,
      native: poll.Messages.length,
    }),
  );
  ended.catch(() => undefined);
  // Wrapped in an object, because a returned promise would be awaited.
  return { ended };
}

function deferredText(): { readonly text: Promise<string>; readonly end: (text: string) => void } {
  let end = (_: string): void => undefined;
  const text = new Promise<string>((resolve) => (end = resolve));
  return { text, end: (reason) => end(reason) };
}

async function sendUntilRefused(probe: Probe): Promise<never> {
  for (;;) await probe.send();
}
