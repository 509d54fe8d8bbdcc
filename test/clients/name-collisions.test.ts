import * as fc from 'fast-check';
import { afterEach, describe, expect, it } from 'vitest';
import { ManualClock } from '../../src/base/clock.ts';
import { silentLog } from '../../src/base/log.ts';
import { Catalog } from '../../src/cluster/catalog/catalog.ts';
import { QueueChannelMapping } from '../../src/connectors/amqp/mapping/queue-channel.ts';
import { delayQueueOf } from '../../src/connectors/amqp/topology/stream-delays.ts';
import * as aws from '../../src/connectors/aws/shared/names.ts';
import { groupPlace } from '../../src/connectors/aws/sqs/messages/message-group-channel.ts';
import * as gcp from '../../src/connectors/gcp/names/resource-names.ts';
import { openBroker, type OpenBroker } from '../../src/core/broker.ts';
import { channelName, type ChannelName } from '../../src/core/channel-name.ts';
import { groupChannelOf } from '../../src/core/group-names.ts';
import { DEFAULT_QUEUE_SETTINGS } from '../../src/core/queue-types.ts';
import { MemoryJournal } from '../../src/journal/memory/index.ts';
import { RawAmqp } from '../support/protocol-helpers/raw-amqp.ts';
import { startServer } from '../support/broker/server.ts';
import { seedOr } from '../support/harness/switches.ts';
import { ONE_NODE, startAmqpServer } from './amqp/amqp-server.ts';
import { connectClients, subscriptionName, topicName } from './gcp/clients.ts';

const KEY_SEPARATORS = [gcp.KEY_SEPARATOR, gcp.HASHED_KEY_SEPARATOR];
const RUNS = { seed: seedOr(1), numRuns: 150 };

const cleanUps: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const cleanUp of cleanUps.splice(0).reverse()) await cleanUp();
});

const open = (journal = new MemoryJournal()): Promise<OpenBroker> =>
  openBroker({ journal, clock: new ManualClock(), log: silentLog });

const create = (broker: OpenBroker, name: string, subChannelMarks: readonly string[] = []) =>
  broker.change([{ do: 'create-queue', channel: channelName(name), settings: { subChannelMarks } }]);

const send = (broker: OpenBroker, name: string, body: string) =>
  broker.send([{ channel: channelName(name), body: Buffer.from(body) }], { form: 'send' });

async function bodies(broker: OpenBroker, name: string): Promise<string[]> {
  return (await broker.peek(channelName(name), 100)).map(({ message }) =>
    Buffer.from(message.body).toString(),
  );
}

/** Names made of the words that channel names are built from. */
const WORDS = ['abc', 'abc', 'k', 'h', 'g', 's', 'r', 'sub', 'fifo', 'archive', 'delayed', 'handshakes'];
const word = fc.constantFrom(...WORDS);
const dotted = fc.array(word, { minLength: 1, maxLength: 3 }).map((words) => words.join('.'));

function accepts(check: () => unknown): boolean {
  try {
    check();
    return true;
  } catch {
    return false;
  }
}

describe('pairs of legal names', () => {
  const subscription = (id: string) => ({ channel: gcp.subscriptionChannel(id), separators: KEY_SEPARATORS });
  const sqsQueue = (name: string) => ({ channel: aws.queueChannel(name), separators: [aws.GROUP_SEPARATOR] });
  const pair = fc.oneof(
    fc
      .tuple(dotted, fc.constantFrom('k', 'h', 'g', 'k.abc'))
      .map(([id, end]) =>
        [id, `${id}.${end}`].filter((one) => accepts(() => gcp.checkNewSubscriptionId(one, one))),
      )
      .map((ids) => ids.map(subscription)),
    fc.tuple(word, word).map(([one, other]) => [one, `${other}.fifo`].map(sqsQueue)),
  );
  const key = fc.oneof(dotted, fc.constant('long'.repeat(50)));

  it('each get their own keyed messages, on one node and in the catalog of a cluster', async () => {
    const property = fc.property(pair, key, fc.boolean(), async (queues, group, occupied) => {
      const broker = await open();
      const catalog = new Catalog(silentLog);
      const add = async (channel: ChannelName, subChannelMarks: readonly string[]): Promise<void> => {
        await create(broker, channel, subChannelMarks);
        const settings = { ...DEFAULT_QUEUE_SETTINGS, subChannelMarks };
        catalog.apply([{ of: 'queue', key: channel, is: { partition: 0, incarnation: '1', settings } }]);
      };
      const placeIn = (channel: ChannelName): ChannelName =>
        channel.startsWith(aws.SQS_PREFIX)
          ? groupPlace(broker, channel, group)
          : groupChannelOf(broker, channel, channel + gcp.orderingKeySuffix(group));
      for (const { channel, separators } of queues) await add(channel, separators);
      // A native client may give a queue of its own the name of a group.
      if (occupied) for (const { channel } of queues) await add(placeIn(channel), []);
      for (const { channel } of queues) {
        expect(placeIn(channel)).not.toBe(channel);
        expect(catalog.baseOf(placeIn(channel))).toBe(channel);
        await send(broker, placeIn(channel), channel);
      }
      for (const { channel } of queues) expect(await bodies(broker, channel)).toEqual([channel]);
      await broker.close();
    });
    await fc.assert(property, RUNS);
  });

  it.each([true, false])(
    'have different channels in every connector (strict AMQP names: %s)',
    async (strict) => {
      const owners = new Map<string, string>();
      const claim = (owner: string, channel: () => string): void => {
        if (!accepts(channel)) return;
        expect(owners.get(channel()) ?? owner).toBe(owner);
        owners.set(channel(), owner);
      };
      const mapping = new QueueChannelMapping({ defaultVhost: 'default', strict });
      const part = fc.constantFrom(
        'a',
        '.',
        '%2E',
        '%',
        ':delayed',
        '%3Adelayed',
        ' ',
        '%20',
        'default',
        '/',
      );
      const amqpName = fc.array(part, { minLength: 1, maxLength: 3 }).map((parts) => parts.join(''));
      claim('SNS confirmations', () => aws.HANDSHAKE_CHANNEL);
      const property = fc.property(amqpName, amqpName, dotted, word, (vhost, queue, id, name) => {
        const amqp = (): ChannelName => mapping.channelOf(mapping.vhostSegment(vhost), queue);
        claim(JSON.stringify([vhost, queue]), amqp);
        claim(JSON.stringify([vhost, queue, 'delays']), () => delayQueueOf(amqp()));
        if (accepts(() => gcp.checkNewTopicId(id, id))) claim(`topic ${id}`, () => gcp.topicChannel(id));
        if (accepts(() => gcp.checkNewSubscriptionId(id, id)))
          claim(`subscription ${id}`, () => gcp.subscriptionChannel(id));
        claim(`ledger ${name}`, () => aws.ledgerChannel(`${name}.fifo`));
        claim(`archive ${name}`, () => aws.archiveChannel(`${name}.fifo`));
        for (const topic of [name, `${name}.fifo`]) {
          claim(`replay ${topic}`, () => aws.replayChannel(`${topic}:1234`));
          claim(`webhook ${topic}`, () => aws.deliveryChannel(`${topic}:1234`));
        }
      });
      await fc.assert(property, { ...RUNS, numRuns: 1000 });
    },
  );
});

it('a keyed publish reaches the subscription of its own topic', async () => {
  const server = await startServer({ connectors: ['gcp'] });
  const clients = connectClients(server.address('gcp').port);
  cleanUps.push(
    () => server.stop(),
    () => clients.close(),
  );
  const ids = ['abc', 'abc.k', 'abc.h', 'k.abc'];
  for (const id of ids) {
    await clients.publisher.createTopic({ name: topicName(id) });
    const ordered = { name: subscriptionName(id), topic: topicName(id), enableMessageOrdering: true };
    await clients.subscriber.createSubscription(ordered);
  }
  for (const id of ids) {
    for (const orderingKey of ['key', 'long'.repeat(50)]) {
      const messages = [{ data: Buffer.from(id), orderingKey }];
      await clients.publisher.publish({ topic: topicName(id), messages });
    }
  }
  for (const id of ids) {
    const request = { subscription: subscriptionName(id), maxMessages: 10, returnImmediately: true };
    const [{ receivedMessages }] = await clients.subscriber.pull(request);
    expect(receivedMessages?.map(({ message }) => String(message?.data))).toEqual([id, id]);
  }
});

it('a group that was stored under the wrong queue stays there, and gives up its name', async () => {
  const journal = new MemoryJournal();
  const broker = await open(journal);
  await create(broker, 'x', KEY_SEPARATORS);
  await send(broker, 'x.k.k.key', 'old');
  await create(broker, 'x.k', KEY_SEPARATORS);
  await send(broker, 'x.k.k.key', 'new');
  const crashed = journal.crash();
  await broker.close();
  for (const image of [crashed, journal.image()]) {
    const reopened = await open(new MemoryJournal({ image }));
    await send(reopened, 'x.k.k.key', 'newer');
    expect([await bodies(reopened, 'x'), await bodies(reopened, 'x.k')]).toEqual([['old'], ['new', 'newer']]);
    await reopened.close();
  }
});

it('an alias captures no channel whose name only begins like it', async () => {
  const broker = await open();
  cleanUps.push(() => broker.close());
  await create(broker, 'sqs.q', [aws.GROUP_SEPARATOR]);
  await create(broker, 'x.k', KEY_SEPARATORS);
  await create(broker, 'x.g.queue');
  await broker.change([{ do: 'create-log', channel: channelName('x.g.log') }]);
  await broker.change([{ do: 'set-alias', alias: channelName('x'), channel: channelName('sqs.q') }]);
  for (const name of ['x.k.k.key', 'x.h.other', 'x.g.queue', 'x.g.log'])
    expect(broker.resolve(channelName(name))).toBe(name);
  expect(broker.resolve(channelName('x.g.group'))).toBe('sqs.q.g.group');
});

it(
  'AMQP queues that were declared under different naming settings do not share a channel',
  ONE_NODE,
  async () => {
    const strict = await startAmqpServer();
    const first = await RawAmqp.open(strict.port);
    await first.declare('a%20b', { durable: true });
    await first.close();
    await strict.stop();
    const journal = new MemoryJournal({ image: strict.journal.image() });
    const lenient = await startAmqpServer({ journal, config: { strictNames: false } });
    const raw = await RawAmqp.open(lenient.port);
    cleanUps.push(
      () => lenient.stop(),
      () => raw.close(),
    );
    await raw.declare('a b', { durable: true });
    raw.publish('a b', 'mine');
    expect(await raw.get('a%20b')).toBe('basic.get-empty');
    expect(await raw.get('a b')).toContain('"mine"');
  },
);
