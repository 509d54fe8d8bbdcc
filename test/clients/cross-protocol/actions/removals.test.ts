/* Deletes and purges a resource of every kind. The dry run, the report, the broker and the protocol's own client must agree. */
import { afterEach, describe, expect, it } from 'vitest';
import { channelName } from '../../../../src/core/channel-name.ts';
import type { Json } from '../../../../src/ops/api/responses/json.ts';
import { useServer } from '../../../support/broker/server.ts';
import { AdminApi } from '../../../support/protocol-helpers/admin-api.ts';
import type { Client, Consumer, Delivery, Protocol } from '../../../support/uniform-clients/client.ts';
import { useHook } from './hook.ts';
import { checked, wordsOf, type Report } from './reports.ts';
import { SCENES } from './scenes/index.ts';
import type { Scene, Stage } from './scenes/stage.ts';

const SENT = 3;
const WAIT_MS = 1_000;

const server = useServer({ config: { store: { engine: 'memory' } } });
const hook = useHook();
const clients: Client[] = [];
let scenes = 0;

afterEach(() => {
  for (const client of clients.splice(0)) client.cut();
});

/** A queue that a real client has filled. */
interface Filled {
  readonly protocol: Protocol;
  readonly consumer: Consumer | undefined;
  readonly held: readonly Delivery[];
}

async function take(consumer: Consumer, count: number): Promise<Delivery[]> {
  const taken: Delivery[] = [];
  while (taken.length < count) taken.push(...(await consumer.take(count - taken.length, WAIT_MS)));
  return taken;
}

async function play({ setUp }: Scene) {
  const name = `scene${++scenes}`;
  let filled: Filled | undefined;
  const stage: Stage = {
    name,
    hook: hook(),
    running: server(),
    api: new AdminApi(server()),
    async connect(protocol) {
      const client = await protocol.connect({ port: (listener) => server().address(listener).port });
      clients.push(client);
      return client;
    },
    async fill(protocol, count) {
      const client = await stage.connect(protocol);
      await client.create(name, { leaseMs: 300_000 });
      await client.send(
        name,
        Array.from({ length: SENT }, () => ({ body: 'old' })),
      );
      const consumer = count === 0 ? undefined : await client.consume(name, { prefetch: 0 });
      filled = { protocol, consumer, held: consumer === undefined ? [] : await take(consumer, count) };
    },
  };
  const id = await setUp(stage);
  const wordsFor = (report: Report): string[] => wordsOf(report).map((text) => text.replaceAll(name, '$'));
  return { stage, id, filled, wordsFor };
}

/** The old messages that a client of the protocol still gets, before a new one. */
async function countLeft(stage: Stage, { protocol, consumer, held }: Filled): Promise<number> {
  const { name, running } = stage;
  // A message that was deleted while it was held must not come back.
  await consumer?.release(held).catch(() => undefined);
  for (const client of clients.splice(0)) await client.close();
  const client = await stage.connect(protocol);
  const channel = channelName(protocol.channelOf(name));
  await running.broker.refresh([channel]);
  const ready = running.broker.queueStats(channel)?.ready ?? 0;
  // A queue may have lost the topic through which the new message would come.
  if (ready > 0) {
    const reader = await client.consume(name, { prefetch: 0 });
    for (let count = 0; count < ready; count++) await reader.ack(await take(reader, 1));
    return ready;
  }
  await client.create(name);
  await client.send(name, [{ body: 'new' }]);
  const reader = await client.consume(name, { prefetch: 0 });
  for (let count = 0; ; count++) if (String((await take(reader, 1))[0]!.body) === 'new') return count;
}

/** Whether the resource is the one that holds what the client has sent, or its topic. */
function isLost(kind: string, { destroyed }: Report): boolean {
  if (kind === 'pubsub-topic' || kind === 'servicebus-dead-letter-queue') return false;
  return destroyed.ready + destroyed.inFlight + destroyed.records === SENT;
}

it('has a scene for each action of each kind', async () => {
  const { kinds } = await new AdminApi(server()).call<Json<'ResourceKindList'>>('GET', 'resource-kinds');
  const offered = kinds.map(({ kind, actions }) => [
    kind,
    actions.includes('delete'),
    actions.includes('purge'),
  ]);
  const covered = Object.entries(SCENES).map(([kind, all]) => [
    kind,
    all.some(({ deletion }) => deletion !== undefined),
    all.some(({ purge }) => purge !== undefined),
  ]);
  expect(covered.sort()).toEqual(offered.sort());
});

describe.each(Object.entries(SCENES).filter(([, all]) => all.length > 0))('%s', (kind, all) => {
  const cases = all.flatMap((scene) => [
    ...(scene.deletion === undefined ? [] : [{ ...scene, action: 'delete', words: scene.deletion } as const]),
    ...(scene.purge === undefined ? [] : [{ ...scene, action: 'purge', words: scene.purge } as const]),
  ]);
  it.each(cases)('$action: $title', async ({ action, words, ...scene }) => {
    const { stage, id, filled, wordsFor } = await play(scene);
    const report = await checked(server(), {
      action,
      kind,
      id,
      ...(action === 'purge' && { inFlight: true }),
    });
    expect(wordsFor(report)).toEqual(words);
    if (filled !== undefined) expect(await countLeft(stage, filled)).toBe(isLost(kind, report) ? 0 : SENT);
  });
});

it.each(['sqs-queue', 'pubsub-subscription', 'amqp-queue', 'servicebus-subscription', 'native-queue'])(
  'says that a message in flight stays in a purged %s, and it comes back',
  async (kind) => {
    const { stage, id, filled } = await play(SCENES[kind]![0]!);
    const report = await checked(server(), { action: 'purge', kind, id });
    expect(report.destroyed).toMatchObject({ ready: 2, inFlight: 0 });
    expect(report.details).toEqual([expect.stringMatching(/^1 message will stay in flight.*--in-flight/)]);
    expect(await countLeft(stage, filled!)).toBe(1);
  },
);

it.each([
  'sqs-queue',
  'pubsub-subscription',
  'amqp-queue',
  'servicebus-subscription',
  'native-queue',
  'mqtt-session',
])('goes on delivering to a consumer whose message was purged from its %s', async (kind) => {
  const { stage, id, filled } = await play(SCENES[kind]![0]!);
  const { protocol, consumer, held } = filled!;
  await checked(server(), { action: 'purge', kind, id, inFlight: true });
  // A protocol with leases says that this one has ended.
  await consumer!.ack(held).catch((error: unknown) => expect(String(error)).toMatch(/lock|invalid ack/i));
  await (await stage.connect(protocol)).send(stage.name, [{ body: 'new' }]);
  expect(String((await take(consumer!, 1))[0]!.body)).toBe('new');
});

it('flags a source as soon as its dead letters have no queue', async () => {
  const { stage, id } = await play(SCENES['amqp-binding']![0]!);
  const problems = async () => (await stage.api.get('amqp-queue', `%2F/${stage.name}-work`))['problems'];
  expect(await problems()).toEqual([]);
  await checked(server(), { action: 'delete', kind: 'amqp-binding', id });
  expect(await problems()).toMatchObject([{ code: 'no-dead-letter-queue' }]);
});
