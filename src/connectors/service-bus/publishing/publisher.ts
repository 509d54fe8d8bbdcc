import { SESSION_SEPARATOR } from '../../kit/session-groups.ts';
import { runAtOnce, Slice, type Steps } from '../../../base/slices.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { Commit } from '../../../core/commit-types.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { SendResult } from '../../../core/queue-types.ts';
import type { ProtocolClient } from '../../kit/access/clients.ts';
import { ENTRY_MAX, fitInOneEntry } from '../../kit/fan-out/parts.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import type { ServiceBusConfig } from '../config.ts';
import { findEntity, requireEntity, type Entity } from '../entities/entity.ts';
import { entityNotFound } from '../errors.ts';
import type { ServiceBusMessage } from '../messages/message.ts';
import { EntitySizes } from '../strict/entity-sizes.ts';
import { isDiverted } from '../strict/send-via.ts';
import { contentOf } from '../tracing/view.ts';
import { checkMessages, checkSend } from './checks.ts';
import { outgoingTo, type Sending } from './outgoing.ts';
import type { Routed, Router } from './router.ts';
import { SingleSends } from './single-sends.ts';
import { ROUTED_COPIES_MAX, storeWide, type Sent } from './wide-send.ts';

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

/** How sends become a journal entry. */
interface Entries {
  /** For a send to one entity: it is stored in parts if it does not fit in one entry. */
  readonly maySplit: boolean;
  readonly write: (broker: Broker, sends: readonly OutgoingMessage[]) => Promise<readonly SendResult[]>;
}

interface Job {
  readonly broker: Broker;
  readonly clientId: string;
  /** Entities may have been deleted since the messages were checked. */
  readonly hasPaused: boolean;
}

/** A send that later ones can no longer overtake. */
interface Begun {
  readonly sent: Promise<readonly (readonly Sent[])[]>;
}

/** Runs sends in slices. One that has paused is not overtaken by a later send to the same entity. */
class SendOrder {
  /** For each entity with a paused send, the end of its last send. */
  readonly #last = new Map<string, Promise<unknown>>();

  isPaused({ key }: Entity): boolean {
    return this.#last.has(key);
  }

  /** Returns a promise only if the send had to wait. */
  run<T>(keys: readonly string[], send: (slice: Slice) => T | Promise<T>): T | Promise<T> {
    const slice = new Slice();
    const earlier = keys.flatMap((key) => this.#last.get(key) ?? []);
    const result =
      earlier.length === 0
        ? send(slice)
        : Promise.all(earlier).then(async () => {
            if (slice.isSpent()) await slice.next();
            return send(slice);
          });
    if (!(result instanceof Promise)) return result;
    const forget = (): void => {
      for (const key of keys) if (this.#last.get(key) === ended) this.#last.delete(key);
    };
    const ended: Promise<void> = result.then(forget, forget);
    for (const key of keys) this.#last.set(key, ended);
    return result;
  }
}

/** Stores what clients send. Sends to one entity are stored in the order in which they began. Every refusal is reported to the trace. */
export class Publisher {
  readonly #config: ServiceBusConfig;
  readonly #context: ServerContext;
  readonly #router: Router;
  readonly #order = new SendOrder();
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

  /** Resolves when the messages are durable. If they are refused, none is stored. */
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
      !this.#order.isPaused(given) &&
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
      maySplit: true,
      write: sendAll,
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
      maySplit: false,
      write: async (broker, sends) => {
        // The core would take a transaction that also settles a message for a move, however much it sends.
        const refusal = this.#context.storageQuotas?.refusalOf(sends);
        if (refusal !== undefined) throw refusal;
        return (await broker.commit({ ...rest, sends: [...sends, ...(rest.sends ?? [])] })).sent;
      },
    });
  }

  *#route(prepared: readonly Prepared[], { maySplit }: Entries, sending: Sending): Steps<readonly Routed[]> {
    const routed: Routed[] = [];
    for (const { entity, messages, divertedTo } of prepared) {
      if (routed.length > 0) yield;
      if (divertedTo !== undefined) routed.push(this.#router.divert(divertedTo, entity, messages, sending));
      else
        routed.push(
          yield* this.#router.route(entity, messages, sending, maySplit ? ROUTED_COPIES_MAX : Infinity),
        );
    }
    return routed;
  }

  /** Begins to write the one entry of the routed messages. */
  #write(prepared: readonly Prepared[], routed: readonly Routed[], { write }: Entries, job: Job): Begun {
    const { registry } = this.#context.ownBroker;
    const isGone = ({ key, id }: Entity): boolean => findEntity(registry, key)?.id !== id;
    const sends = routed.length === 1 && routed[0] ? routed[0].sends : routed.flatMap((one) => one.sends);
    const deleted = job.hasPaused ? prepared.find(({ entity }) => isGone(entity)) : undefined;
    if (deleted !== undefined) throw entityNotFound(deleted.entity.path);
    const gone = job.hasPaused ? routed.flatMap(({ subscriptions }) => subscriptions.filter(isGone)) : [];
    const writing =
      gone.length === 0
        ? write(job.broker, sends)
        : writeWithout(gone, sends, (kept) => write(job.broker, kept));
    const sent = writing.then((results) => sequencesOf(routed, results));
    // After a pause, the caller sees a rejection only a few ticks later.
    sent.catch(() => undefined);
    return { sent };
  }

  #beginInSlices(
    prepared: readonly Prepared[],
    entries: Entries,
    job: Job,
    slice: Slice,
  ): Begun | Promise<Begun> {
    const sending = { clientId: job.clientId, now: this.#context.clock.now() };
    const begin = (routed: readonly Routed[]): Begun | Promise<Begun> => {
      const { entity, messages } = prepared[0] as Prepared;
      const first = routed[0] as Routed;
      if (!entries.maySplit || (first.places.length === messages.length && fitInOneEntry(first.sends)))
        return this.#write(prepared, routed, entries, job);
      const send = { broker: job.broker, entity, messages, sending, first };
      return storeWide(this.#context, this.#router, send, slice).then((sent) => ({
        sent: Promise.resolve([sent]),
      }));
    };
    const routed = slice.run(this.#route(prepared, entries, sending));
    return routed instanceof Promise ? routed.then(begin) : begin(routed);
  }

  async #store(
    client: Sender,
    prepared: readonly Prepared[],
    entries: Entries,
  ): Promise<readonly (readonly Sent[])[]> {
    const { ownBroker, faults, clock } = this.#context;
    const mayPause = ({ entity, messages }: Prepared): boolean =>
      entity.kind === 'topic' || messages.length > ENTRY_MAX.copies || this.#order.isPaused(entity);
    const keys = prepared.filter(mayPause).map(({ entity }) => entity.key);
    this.#singles.flush();
    const store = async (broker: Broker): Promise<readonly (readonly Sent[])[]> => {
      const job = { broker, clientId: client.clientId, hasPaused: false };
      const begun =
        keys.length === 0
          ? this.#write(
              prepared,
              runAtOnce(this.#route(prepared, entries, { clientId: job.clientId, now: clock.now() })),
              entries,
              job,
            )
          : this.#order.run(keys, (slice) => this.#beginInSlices(prepared, entries, job, slice));
      job.hasPaused = true;
      const sent = await (await begun).sent;
      for (const { entity, messages } of prepared) this.#onSent(entity, messages.length);
      return sent;
    };
    try {
      if (prepared.every(({ entity, divertedTo }) => entity.kind !== 'topic' && divertedTo === undefined))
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

async function sendAll(broker: Broker, sends: readonly OutgoingMessage[]): Promise<readonly SendResult[]> {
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

function sequencesOf(routed: readonly Routed[], results: readonly Sent[]): readonly (readonly Sent[])[] {
  let offset = 0;
  return routed.map(({ sends, places }) => {
    const sent = places.map((place) => (place < 0 ? undefined : results[offset + place]) ?? { sequence: 0 });
    offset += sends.length;
    return sent;
  });
}

function reportRefused(client: Sender, error: unknown, { entity, messages }: Prepared): void {
  client.reportRefused?.(error, () => ({
    resource: entity.channel,
    messageId: messages.length === 1 ? messages[0]?.messageId : undefined,
    messages: messages.map((message) => () => contentOf(message)),
  }));
}
