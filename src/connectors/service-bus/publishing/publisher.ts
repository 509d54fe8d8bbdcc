import { SESSION_SEPARATOR } from '../../kit/session-groups.ts';
import { runAtOnce, Slice, type Steps } from '../../../base/slices.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { Commit } from '../../../core/commit-types.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { SendResult } from '../../../core/queue-types.ts';
import type { ProtocolClient } from '../../kit/access/clients.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import type { ServiceBusConfig } from '../config.ts';
import { findEntity, requireEntity, type Entity } from '../entities/entity.ts';
import { entityNotFound } from '../errors.ts';
import type { ServiceBusMessage } from '../messages/message.ts';
import { EntitySizes } from '../strict/entity-sizes.ts';
import { isDiverted } from '../strict/send-via.ts';
import { contentOf } from '../tracing/view.ts';
import { checkMessages, checkSend } from './checks.ts';
import { ENTRY_MESSAGES_MAX, inBatches, outgoingTo } from './outgoing.ts';
import type { Routed, Router } from './router.ts';
import { SingleSends } from './single-sends.ts';

/** The admin API's clients report no refusals. */
type Sender = Client & Partial<Pick<ProtocolClient, 'reportRefused'>>;

export interface SendOptions {
  /** The entity that a send-via link is attached to. The core's commits span entities, so the messages need not pass through it. */
  readonly via?: Entity | undefined;
}

/** Messages that have been checked and wait for their transaction to commit. */
export interface Prepared extends SendOptions {
  readonly entity: Entity;
  readonly messages: readonly ServiceBusMessage[];
  /** The entity whose transfer dead-letter queue gets the messages instead. */
  readonly divertedTo?: Entity | undefined;
}

export interface Sent {
  /** 0 for a message that a topic has copied at once, which nobody can ask for by its number. */
  readonly sequence: number;
  /** It was dropped, and `sequence` is its original's. */
  readonly duplicate?: boolean;
}

/** How sends become journal entries. */
interface Entries {
  /** For a send to one entity: about this many copies are in memory at a time. */
  readonly copiesMax?: number;
  readonly split: (sends: readonly OutgoingMessage[]) => readonly (readonly OutgoingMessage[])[];
  readonly write: (broker: Broker, sends: readonly OutgoingMessage[]) => Promise<readonly SendResult[]>;
}

interface Job {
  readonly broker: Broker;
  readonly clientId: string;
  /** Entities may have been deleted since the messages were checked. */
  readonly hasPaused: boolean;
}

interface Begun {
  /** The results of the first messages, if they have been stored already. */
  readonly earlier?: readonly Sent[];
  readonly routed: readonly Routed[];
  readonly writes: readonly Promise<readonly Sent[]>[];
}

/** Runs sends in slices. One that has paused is not overtaken by a later send to the same topic. */
class TopicOrder {
  /** For each topic with a paused send, the end of its last send. */
  readonly #last = new Map<string, Promise<unknown>>();

  /** Returns a promise only if the send had to wait. */
  run<T>(topics: readonly string[], send: (slice: Slice) => T | Promise<T>): T | Promise<T> {
    const slice = new Slice();
    const earlier = topics.flatMap((topic) => this.#last.get(topic) ?? []);
    const result =
      earlier.length === 0
        ? send(slice)
        : Promise.all(earlier).then(async () => {
            if (slice.isSpent()) await slice.next();
            return send(slice);
          });
    if (!(result instanceof Promise)) return result;
    const forget = (): void => {
      for (const topic of topics) if (this.#last.get(topic) === ended) this.#last.delete(topic);
    };
    const ended: Promise<void> = result.then(forget, forget);
    for (const topic of topics) this.#last.set(topic, ended);
    return result;
  }
}

/** Stores what clients send. Sends to one entity are stored in the order in which they began. Every refusal is reported to the trace. */
export class Publisher {
  readonly #config: ServiceBusConfig;
  readonly #context: ServerContext;
  readonly #router: Router;
  readonly #order = new TopicOrder();
  readonly #singles = new SingleSends();
  readonly #sizes: EntitySizes;
  readonly #onSent: (entity: Entity, count: number) => void;

  constructor(
    config: ServiceBusConfig,
    context: ServerContext,
    router: Router,
    onSent: (entity: Entity, count: number) => void,
  ) {
    this.#config = config;
    this.#context = context;
    this.#router = router;
    this.#sizes = new EntitySizes(context);
    this.#onSent = onSent;
  }

  /** Resolves when the messages are durable. Only a fan-out that is too large for one journal entry can be stored in part. */
  async publish(
    client: Sender,
    given: Entity,
    messages: readonly ServiceBusMessage[],
    options?: SendOptions,
  ): Promise<readonly Sent[]> {
    const prepared = this.prepare(client, given, messages, options);
    const [single] = messages;
    // A fault acts on a whole call, so calls are not joined while there are any.
    if (
      single &&
      messages.length === 1 &&
      given.kind === 'queue' &&
      prepared.divertedTo === undefined &&
      this.#context.faults?.isActive !== true
    ) {
      const { entity } = prepared;
      const send = outgoingTo(entity, single, { clientId: client.clientId, now: this.#context.clock.now() });
      try {
        const result = await this.#singles.send(client.broker, entity, send);
        this.#onSent(entity, 1);
        return [result];
      } catch (error) {
        reportRefused(client, error, prepared);
        throw error;
      }
    }
    const [sent = []] = await this.#store(client, [prepared], {
      split: inBatches,
      write: sendAll,
      copiesMax: ENTRY_MESSAGES_MAX,
    });
    return sent;
  }

  /** Throws if the messages would be refused now. */
  prepare(
    client: Sender,
    given: Entity,
    messages: readonly ServiceBusMessage[],
    { via }: SendOptions = {},
  ): Prepared {
    try {
      if (via !== undefined) client.require('queue', 'write', via.channel);
      client.require('queue', 'write', given.channel);
      const entity = requireEntity(this.#context.ownBroker.registry, given.key);
      if (entity.id !== given.id) throw entityNotFound(given.path);
      if (isDiverted(this.#context.strict, via, entity)) {
        checkMessages(entity, messages, this.#config);
        return { entity, messages, via, divertedTo: via };
      }
      checkSend(entity, messages, this.#config);
      this.#sizes.check(entity, messages);
      return { entity, messages, via };
    } catch (error) {
      reportRefused(client, error, { entity: given, messages });
      throw error;
    }
  }

  /** Like `publish`, but the caller stores the copies. */
  copiesOf({ clientId }: Sender, { entity, messages }: Prepared, note: string): readonly OutgoingMessage[] {
    this.#onSent(entity, messages.length);
    return runAtOnce(this.#router.route(entity, messages, { clientId, note, now: this.#context.clock.now() }))
      .sends;
  }

  /** Stores the messages together with `rest`, or nothing. */
  async commit(
    client: Sender,
    given: readonly Prepared[],
    rest: Commit,
  ): Promise<readonly (readonly Sent[])[]> {
    const prepared = given.map((one) => this.prepare(client, one.entity, one.messages, one));
    for (const { token } of rest.settlements ?? []) client.require('queue', 'read', token.channel);
    for (const { lock } of rest.states ?? []) client.require('queue', 'read', lock.queue);
    for (const { channel } of [...(rest.cancellations ?? []), ...(rest.sends ?? [])])
      client.require('queue', 'write', channel);
    return this.#store(client, prepared, {
      split: (sends) => [sends],
      write: async (broker, sends) => {
        // The core would take a transaction that also settles a message for a move, however much it sends.
        const refusal = this.#context.storageQuotas?.refusalOf(sends);
        if (refusal !== undefined) throw refusal;
        return (await broker.commit({ ...rest, sends: [...sends, ...(rest.sends ?? [])] })).sent;
      },
    });
  }

  /** Routes the messages, and begins to write their entries. */
  *#begin(prepared: readonly Prepared[], { split, write, copiesMax }: Entries, job: Job): Steps<Begun> {
    const { clock, ownBroker } = this.#context;
    const sending = { clientId: job.clientId, now: clock.now() };
    const routed: Routed[] = [];
    for (const { entity, messages, divertedTo } of prepared) {
      if (routed.length > 0) yield;
      if (divertedTo !== undefined) routed.push(this.#router.divert(divertedTo, entity, messages, sending));
      else routed.push(yield* this.#router.route(entity, messages, sending, copiesMax));
    }
    const isGone = ({ key, id }: Entity): boolean => findEntity(ownBroker.registry, key)?.id !== id;
    const writes: Promise<readonly Sent[]>[] = [];
    for (const sends of split(
      routed.length === 1 && routed[0] ? routed[0].sends : routed.flatMap((one) => one.sends),
    )) {
      if (writes.length > 0) yield;
      const deleted = job.hasPaused ? prepared.find(({ entity }) => isGone(entity)) : undefined;
      if (deleted !== undefined) throw entityNotFound(deleted.entity.path);
      const gone = job.hasPaused ? routed.flatMap(({ subscriptions }) => subscriptions.filter(isGone)) : [];
      const writing =
        gone.length === 0
          ? write(job.broker, sends)
          : writeWithout(gone, sends, (kept) => write(job.broker, kept));
      // The caller sees a rejection only after the last step.
      writing.catch(() => undefined);
      writes.push(writing);
    }
    return { routed, writes };
  }

  #beginInSlices(
    prepared: readonly Prepared[],
    entries: Entries,
    job: Job,
    slice: Slice,
  ): Begun | Promise<Begun> {
    const first = slice.run(this.#begin(prepared, entries, job));
    const { entity, messages } = prepared[0] as Prepared;
    const countOf = ({ routed }: Begun): number => routed[0]?.places.length ?? 0;
    if (!(first instanceof Promise) && countOf(first) === messages.length) return first;
    return Promise.resolve(first).then(async (begun) => {
      const earlier: Sent[] = [];
      while (earlier.length + countOf(begun) < messages.length) {
        for (const sent of (await sequencesOf(begun)).flat()) earlier.push(sent);
        await slice.next();
        begun = await slice.run(
          this.#begin([{ entity, messages: messages.slice(earlier.length) }], entries, job),
        );
      }
      return { ...begun, earlier };
    });
  }

  async #store(
    client: Sender,
    prepared: readonly Prepared[],
    entries: Entries,
  ): Promise<readonly (readonly Sent[])[]> {
    const { ownBroker, faults } = this.#context;
    const topics = prepared.filter(({ entity }) => entity.kind === 'topic').map(({ entity }) => entity.key);
    this.#singles.flush();
    const store = async (broker: Broker): Promise<readonly (readonly Sent[])[]> => {
      const job = { broker, clientId: client.clientId, hasPaused: false };
      const begun =
        topics.length === 0
          ? runAtOnce(this.#begin(prepared, entries, job))
          : this.#order.run(topics, (slice) => this.#beginInSlices(prepared, entries, job, slice));
      job.hasPaused = true;
      const sent = await sequencesOf(await begun);
      for (const { entity, messages } of prepared) this.#onSent(entity, messages.length);
      return sent;
    };
    try {
      if (topics.length === 0 && prepared.every((one) => one.divertedTo === undefined))
        return await store(client.broker);
      // A sender has no rights to subscriptions or dead-letter queues, so the client's broker cannot store the copies or apply the faults.
      if (faults?.isActive !== true) return await store(ownBroker);
      const subjects = prepared.flatMap(({ entity, messages }) =>
        messages.map(({ messageId }) => ({ resource: entity.channel, messageId })),
      );
      return await faults.calls.run({ operation: 'send', subjects }, () => store(ownBroker));
    } catch (error) {
      for (const one of prepared) reportRefused(client, error, one);
      throw error;
    }
  }
}

export async function sendAll(
  broker: Broker,
  sends: readonly OutgoingMessage[],
): Promise<readonly SendResult[]> {
  if (sends.length === 0) return [];
  return (await broker.send(sends, { form: 'send', allOrNothing: true })).map((outcome) => {
    if (!outcome.ok) throw outcome.error;
    return outcome;
  });
}

/** Leaves out the copies for subscriptions that have been deleted. The results keep their places. */
async function writeWithout(
  gone: readonly Entity[],
  sends: readonly OutgoingMessage[],
  write: (kept: readonly OutgoingMessage[]) => Promise<readonly Sent[]>,
): Promise<readonly Sent[]> {
  const queues = new Set<string | undefined>(
    gone.flatMap(({ channel, deadLetters }) => [channel, deadLetters]),
  );
  const isKept = ({ channel }: OutgoingMessage): boolean =>
    !queues.has(channel.split(SESSION_SEPARATOR, 1)[0]);
  const results = await write(sends.filter(isKept));
  let next = 0;
  return sends.map((send) => (isKept(send) ? results[next++] : undefined) ?? { sequence: 0 });
}

async function sequencesOf({ routed, writes, earlier }: Begun): Promise<readonly (readonly Sent[])[]> {
  const results = ([] as Sent[]).concat(...(await Promise.all(writes)));
  let offset = 0;
  return routed.map(({ sends, places }) => {
    const sent = places.map((place) => (place < 0 ? undefined : results[offset + place]) ?? { sequence: 0 });
    offset += sends.length;
    return earlier === undefined ? sent : [...earlier, ...sent];
  });
}

function reportRefused(client: Sender, error: unknown, { entity, messages }: Prepared): void {
  client.reportRefused?.(error, () => ({
    resource: entity.channel,
    messageId: messages.length === 1 ? messages[0]?.messageId : undefined,
    messages: messages.map((message) => () => contentOf(message)),
  }));
}
