/* Crosses every relay with every refusal of its copy. The lists are checked against the product's listeners and its table of causes. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import type { RunningBroker } from '../../../src/app/start.ts';
import { configFrom } from '../../../src/app/read-config.ts';
import { DESCRIPTORS } from '../../../src/app/serving/connectors.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { sessionChannel } from '../../../src/connectors/mqtt/topics/names.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import { pollThreadsOf } from '../../../src/transport/net/threads/thread-socket.ts';
import { watchThreadSockets } from '../../support/broker/thread-sockets.ts';
import { ANSWER_HOLD_MS } from '../../../src/transport/publishes/held-answers.ts';
import { RecordedPublish } from '../../../src/transport/publishes/publish-ledger.ts';
import { isBrokersDoing, REFUSAL_CAUSES } from '../../../src/transport/publishes/refusal-causes.ts';
import { ROOM_WAIT_LIMITS } from '../../../src/transport/publishes/room-wait.ts';
import { amqp } from '../../support/uniform-clients/amqp.ts';
import type { Endpoint } from '../../support/uniform-clients/client.ts';
import { MqttConnection } from '../../support/uniform-clients/mqtt-connection.ts';
import { startServer } from '../../support/broker/server.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { REFUSALS, type Expectation, type Refusal, type Stage, type Timing } from './refusals.ts';
import { LISTENERS_WITHOUT_RELAYS, RELAYS, type Relay, type RelayClient } from './relays.ts';
import { allowInternalErrors } from '../../support/harness/internal-errors.ts';
import { shortenSlices } from '../../support/core/short-slices.ts';

/** The second copy meets what the refusal of the first one has left behind, such as a link that has ended. */
const ORIGINALS = 2;
/** Enough for the broker to read what the relays have written. Fewer would only make a loss harder to find. */
const TURNS_TO_READ = 50;
const USERS = [
  { name: 'admin', password: 'password-of-admin', admin: true },
  { name: 'relay', password: 'password-of-relay' },
];

allowInternalErrors(/The disk has failed/);

type Fate = 'kept' | 'forwarded' | 'lost' | 'undecided';

const ALLOWED_FATES: Readonly<Record<Expectation, readonly Fate[]>> = {
  kept: ['kept'],
  forwarded: ['forwarded'],
  safe: ['kept', 'forwarded'],
  'left-to-client': ['lost'],
  unroutable: ['lost'],
};

interface Run {
  readonly relay: Relay;
  readonly source: string;
  readonly target: string;
  readonly client: RelayClient;
  readonly acks: readonly (() => void)[];
  redeliveries: number;
}

function endpointOf(server: RunningBroker, user: string): Endpoint {
  return { port: (listener) => server.address(listener).port, login: { user, token: `password-of-${user}` } };
}

async function start(
  journal: MemoryJournal,
  { connectors, ...config }: ConfigOverrides = {},
  clock?: ManualClock,
) {
  const folder = temporaryFolder();
  const filePath = join(folder.path, 'policy.json');
  const writePolicy = (Write: boolean): void =>
    writeFileSync(
      filePath,
      JSON.stringify([{ ClientID: 'relay', Channel: '.*', Queues: true, Read: true, Write }]),
    );
  writePolicy(true);
  const server = await startServer({
    connectors: ['amqp', 'mqtt'],
    journal,
    ...(clock && { clock }),
    config: {
      ...config,
      authentication: { enable: true, users: USERS },
      authorization: { enable: true, filePath, autoReload: 0 },
      connectors: {
        amqp: { ...connectors?.amqp },
        stomp: { enable: true },
        mqtt: { ...connectors?.mqtt, exchange: 'amq.topic' },
      },
    },
  });
  onTestFinished(() => server.stop(0).finally(() => folder.remove()));
  const revokeWriteRight = (): void => {
    writePolicy(false);
    server.reload();
  };
  return { server, revokeWriteRight };
}

/** Declares a relay's queues, connects it, and waits until it holds its originals. */
async function prepare(stage: Stage, refusal: Refusal, relay: Relay, mqtt: MqttConnection): Promise<Run> {
  const index = RELAYS.indexOf(relay);
  const source = `source-${index}`;
  const target = stage.targets[index]!;
  const { channel } = stage.admin;
  // A refusal that is the broker's own doing must not use up the original's only delivery.
  const hasLimit = refusal.causes.some(isBrokersDoing);
  await channel.assertQueue(source, {
    arguments: hasLimit ? { 'x-queue-type': 'quorum', 'x-delivery-limit': 0 } : {},
  });
  await channel.assertQueue(target, { arguments: refusal.queueArguments });
  await channel.assertExchange(target, 'direct');
  for (const exchange of [target, 'amq.topic']) await channel.bindQueue(target, exchange, target);
  const route = { source, target, isToExchange: refusal.isToExchange === true };
  const client = await relay.open(endpointOf(stage.server, 'relay'), route);
  onTestFinished(client.lifetime.cut);
  const acks: (() => void)[] = [];
  while (acks.length < ORIGINALS) {
    const original = { body: 'original' };
    await (relay.isMqtt ? mqtt.publish(source, original) : stage.admin.send(source, [original]));
    acks.push(...(await client.inbox.take(1, 60_000)));
  }
  return { relay, source, target, client, acks, redeliveries: 0 };
}

/** A library that knows of its channel's end throws, and sends nothing more. */
async function forward(
  { client, acks }: Run,
  refusal: Refusal,
  timing: Timing,
  endHold: () => void,
): Promise<void> {
  const copy = { body: Buffer.alloc(refusal.bodyBytes ?? 1), isInvalid: refusal.isInvalid === true };
  const relayAll = async (): Promise<void> => {
    for (const ack of acks) {
      client.publish(copy);
      if (timing !== 'right behind its copy') await client.roundTrip();
      // An answer waits for a second check if the client has settled another message since the first.
      for (let check = 0; timing === 'after the answer' && check < 2; check++) {
        endHold();
        await nextTurn();
        await client.roundTrip();
      }
      ack();
    }
  };
  await client.lifetime.run(relayAll).catch(() => undefined);
}

function fateOf({ broker }: RunningBroker, run: Run): Fate {
  const { relay, source, target, client } = run;
  const channel = relay.isMqtt ? sessionChannel(source) : channelName(`amqp.default.${source}`);
  const { ready, inFlight } = broker.queueStats(channel)!;
  const copies = broker.queueStats(channelName(`amqp.default.${target}`))?.ready ?? 0;
  run.redeliveries += client.inbox.untaken().length;
  // An original that is still in flight from its first delivery may yet be removed.
  if (inFlight > run.redeliveries) return 'undecided';
  if (ready + inFlight + copies < ORIGINALS) return 'lost';
  return ready + inFlight > 0 ? 'kept' : 'forwarded';
}

/** How long the broker holds back the answer to a refusal. One that has an `end` needs real time to pass. */
function holdMsOf({ causes, end }: Refusal): number {
  if (end !== undefined) return 0;
  if (causes.includes('storage-quota')) return ROOM_WAIT_LIMITS.firstMs;
  return causes.some((cause) => REFUSAL_CAUSES[cause] === 'keeps-until-answered') ? ANSWER_HOLD_MS : 0;
}

async function tryRefusal(refusal: Refusal, timing: Timing): Promise<void> {
  const journal = new MemoryJournal();
  const threadSockets = watchThreadSockets();
  const clock = holdMsOf(refusal) > 0 ? new ManualClock(Date.now()) : undefined;
  const endHold = (): void => clock?.advance(holdMsOf(refusal));
  const { server, revokeWriteRight } = await start(journal, refusal.config, clock);
  const admin = await amqp.connect(endpointOf(server, 'admin'));
  const mqtt = await MqttConnection.open(endpointOf(server, 'admin'), {});
  onTestFinished(() => admin.cut());
  onTestFinished(mqtt.lifetime.cut);
  const targets = RELAYS.map((_, index) => `target-${index}`);
  const stage = { server, journal, admin, targets, revokeWriteRight };
  const runs: Run[] = [];
  for (const relay of RELAYS) runs.push(await prepare(stage, refusal, relay, mqtt));

  const refuse = vi.spyOn(RecordedPublish.prototype, 'refuse');
  await refusal.begin?.(stage);
  await Promise.all(runs.map((run) => forward(run, refusal, timing, endHold)));
  for (let turn = 0; turn < TURNS_TO_READ; turn++)
    await Promise.all([nextTurn(), pollThreadsOf(threadSockets())]);
  await refusal.end?.(stage);

  const { server: after } =
    server.phase === 'serving' ? { server } : await start(new MemoryJournal({ image: journal.image() }));
  const wrongFates = (): string[] =>
    runs.flatMap((run) => {
      const fate = fateOf(after, run);
      const expected = refusal.expected?.(run.relay, timing) ?? 'kept';
      return ALLOWED_FATES[expected].includes(fate) ? [] : [`${run.relay.name}: ${fate}, not ${expected}`];
    });
  if (clock !== undefined)
    await Promise.allSettled(runs.map(({ client }) => client.lifetime.run(() => client.roundTrip())));
  const check = (): string[] => {
    endHold();
    return wrongFates();
  };
  await expect.poll(check).toEqual([]);
  expect(refuse.mock.calls.map(([{ cause }]) => cause)).toEqual(expect.arrayContaining([...refusal.causes]));
}

it('has a refusal for every cause', () => {
  expect(new Set(REFUSALS.flatMap(({ causes }) => causes))).toEqual(new Set(Object.keys(REFUSAL_CAUSES)));
});

it('has a relay for every listener, or knows that its clients must wait', () => {
  const config = configFrom({});
  const listeners = DESCRIPTORS.flatMap((one) => [...one.listeners(config), ...(one.sharedListeners ?? [])]);
  const known = [...RELAYS.map(({ listener }) => listener), ...Object.keys(LISTENERS_WITHOUT_RELAYS)];
  expect(new Set(known)).toEqual(new Set(listeners.map(({ name }) => name)));
});

describe.each(REFUSALS)('$name', (refusal) => {
  it('meets a relay that acknowledges right behind its copy', () =>
    tryRefusal(refusal, 'right behind its copy'));

  if (refusal.isInvalid === true)
    it('meets a relay whose frames are read in several time slices', () => {
      shortenSlices(1);
      return tryRefusal(refusal, 'right behind its copy');
    });

  if (refusal.end === undefined)
    it('meets a relay that acknowledges after a round trip', () => tryRefusal(refusal, 'after a round trip'));

  if (holdMsOf(refusal) > 0)
    it('meets a relay that acknowledges after the answer', () => tryRefusal(refusal, 'after the answer'));
});
