/* A setting changes while messages wait. Each of them still arrives once, and in its key's order. */
import type { Consumer, Delivery } from '../../../support/uniform-clients/client.ts';
import { Violation } from '../../compare.ts';
import type { Change } from '../../flow-script.ts';
import { Drain } from '../drain.ts';
import { Ledger } from '../ledger.ts';
import { consumersOf, QUEUE_KINDS, type Queue } from '../queues.ts';
import type { Scene } from '../scene.ts';
import { Sender } from '../sender.ts';
import { SETTINGS } from './settings.ts';
import { shareGroup } from './share-group.ts';
import type { Subject, System } from './subject.ts';
import { SUBJECTS } from './subjects.ts';

const KEYS = 2;
const BATCH = 3;
/** The number of messages that are sent before the change, and again after it. */
const BACKLOG = 12;
const LOCK_MS = 301_000;
const RELEASES = 2;
/** It ends the delays that settings give to messages. */
const DELAYS_MS = 3_000;

export const subjectOf = (setting: string): Subject =>
  SUBJECTS[SETTINGS[setting]!.subject ?? setting.split(' ')[0]!]!;

/** The kinds of queue in which the setting's backlog can wait. */
export function queuesFor(setting: string): string[] {
  // Most keys of a policy keep it from applying to a stream.
  return subjectOf(setting).queues.filter(
    (kind) => SETTINGS[setting]!.queues?.includes(kind) ?? kind !== 'stream',
  );
}

/** A consumer of a log holds nothing. */
export function statesFor(setting: string, queue: string): readonly Change['state'][] {
  const subject = subjectOf(setting);
  const isLog = QUEUE_KINDS[queue]!.isLog && subject !== shareGroup;
  return subject.hasStates && !isLog ? ['held', 'released', 'waiting'] : ['waiting'];
}

/** Every change between two values of every setting. Null stands for a setting that is left out. */
export function allChanges(): Omit<Change, 'is' | 'queue' | 'state'>[] {
  return Object.entries(SETTINGS).flatMap(([setting, { values }]) => {
    const starts = [...new Set([null, ...values])];
    const ends = subjectOf(setting).canUnset ? starts : values;
    return starts.flatMap((before) =>
      ends.filter((after) => after !== before).map((after) => ({ setting, before, after })),
    );
  });
}

/** The fields at these paths. The keys of a Kafka topic's `configs` have dots of their own. */
function nest(fields: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const nested: Record<string, unknown> = {};
  for (const [path, value] of Object.entries(fields)) {
    const [, outer, inner] = /^([^.]+)(?:\.(.*))?$/.exec(path)!;
    nested[outer!] = inner === undefined ? value : { ...(nested[outer!] as object), [inner]: value };
  }
  return nested;
}

function apply({ queue, sides, apply: update }: System, setting: string, value: unknown): Promise<unknown> {
  if (value === null && subjectOf(setting).canUnset) return update({});
  const fields = { ...SETTINGS[setting]!.beside, [setting.split(' ')[1]!]: value };
  const text = JSON.stringify(nest(fields))
    .replaceAll('<side>', sides[0]!.address)
    .replaceAll('<queue>', queue.name)
    .replaceAll('<address>', queue.address);
  return update(JSON.parse(text) as Record<string, unknown>);
}

/** Checks the order of each key in one queue. The ledger cannot, because it takes the queue and its sides as one destination. */
function inOrder(consumer: Consumer, { name }: Queue, numberOf: (delivery: Delivery) => number): Consumer {
  const last = Array<number>(KEYS).fill(-1);
  return {
    ...consumer,
    async take(max, waitMs) {
      const deliveries = await consumer.take(max, waitMs);
      for (const number of deliveries.map(numberOf)) {
        const key = Math.floor(number / BATCH) % KEYS;
        if (number < last[key]!)
          throw new Violation('reordered', `${name}: ${number} came after ${last[key]!}`);
        last[key] = number;
      }
      return deliveries;
    },
  };
}

/** Brings the first messages into the flow's state, and returns what to do with them after the change. */
async function prepare(
  scene: Scene,
  { queue, consume }: System,
  { state, setting }: Change,
): Promise<() => Promise<void>> {
  if (state === 'waiting') return () => Promise.resolve();
  const client = await scene.connect(queue.protocol);
  // The SDK of Service Bus returns what it has prefetched only when its lock ends.
  const [consumer] = consume ? [await consume()] : await consumersOf(client, queue, 1, 0);
  const takeOne = async (): Promise<Delivery[]> => {
    let taken: Delivery[] = [];
    await scene.world.until(
      'a waiting message',
      async () => (taken = await consumer!.take(1, 20)).length > 0,
    );
    return taken;
  };
  if (state === 'held') {
    const held = await takeOne();
    return async () => {
      await consumer!.release(held).catch((error: unknown) => {
        // A change that closes the queue to clients also ends their links, and their locks then have to expire.
        if (SETTINGS[setting]!.reopenedBy === undefined) throw error;
        return scene.world.broker.advance(LOCK_MS);
      });
      await client.close();
    };
  }
  for (let i = 0; i < RELEASES; i++) await consumer!.release(await takeOne());
  await client.close();
  return () => Promise.resolve();
}

export async function change(scene: Scene, flow: Change): Promise<void> {
  const { broker } = scene.world;
  const { setting, before, after } = flow;
  const { reorders, reopenedBy } = SETTINGS[setting]!;
  const system = await subjectOf(setting).build(scene, flow.queue);
  const { entry, queue, sides } = system;
  const ledger = new Ledger(scene.name, [{ name: scene.name, isOrdered: false }], { bytes: 0, keys: KEYS });
  const sender = new Sender(scene, entry, ledger);
  const endDelays = async (): Promise<void> =>
    broker.setup.isCluster ? undefined : broker.advance(DELAYS_MS);

  if (before !== null && !reopenedBy) await apply(system, setting, before);
  await sender.sendUpTo(BACKLOG, BATCH);
  await endDelays();
  const finishHolding = await prepare(scene, system, flow);
  if (before !== null && reopenedBy) await apply(system, setting, before);
  await apply(system, setting, after);
  if (reopenedBy) await system.apply(reopenedBy);
  // A sender's link ends when its entity is disabled.
  await new Sender(scene, entry, ledger).sendUpTo(2 * BACKLOG, BATCH);
  await finishHolding();
  await system.resume?.();
  await endDelays();

  // A setting may put the body into an envelope.
  const pattern = new RegExp(`${scene.name}#\\d+\\.`);
  const unwrap = (body: Buffer): Buffer => Buffer.from(pattern.exec(body.toString())?.[0] ?? body);
  const numberOf = ({ body }: Delivery): number => ledger.histories[0]!.numberOf(unwrap(body));
  const consumers = await Promise.all(
    [queue, ...sides].map(async (one) => {
      if (one === queue && system.consume) return [await system.consume()];
      const own = await consumersOf(await scene.connect(one.protocol), one, KEYS, BACKLOG);
      return one.kind.isOrdered && !reorders ? own.map((consumer) => inOrder(consumer, one, numberOf)) : own;
    }),
  );
  const drain = new Drain(scene, ledger, [consumers.flat()], { keys: KEYS, take: BACKLOG, unwrap });
  await drain.complete();
  await drain.empty();
}
