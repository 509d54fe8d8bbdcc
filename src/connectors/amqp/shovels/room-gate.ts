import type { BrokerView } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { roomIn } from '../../../core/queue-state.ts';
import { readPublishProperties } from '../mapping/publish-properties.ts';
import { readable } from '../mapping/edited-properties.ts';
import type { Vhost } from '../topology/vhost.ts';
import { REFUSED, routeOf, type ShovelMessage, type ShovelSession } from './session.ts';

type Done = Parameters<ShovelSession['publish']>[1];

export interface GatedSession {
  readonly broker: BrokerView;
  readonly vhost: Vhost;
  /** Passes the publishes so far to the broker, before another client can take their room. */
  endOfTick(): void;
}

interface Waiting {
  readonly message: ShovelMessage;
  readonly done: Done;
  /** Those of its queues that refuse publishes when they are full. */
  readonly limited: readonly ChannelName[];
}

/** What one round has found. */
interface Refusals {
  readonly fullQueues: Set<ChannelName>;
  /** Why a publish was refused, by its exchange and key. */
  readonly ofRoute: Map<string, string>;
}

/**
 * Lets a shovel publish only what fits into its queues in this broker. A queue's own refusal would come too late: later messages would have
 * overtaken the refused one, and its other queues and the dead-letter exchange would get it again with every attempt.
 *
 * Messages for such queues go in rounds. Each measures the room, and ends when its publishes have their answers. All other messages pass at
 * once, unless they would overtake a round.
 */
export class RoomGate {
  readonly #session: GatedSession;
  readonly #publish: ShovelSession['publish'];
  readonly #waiting: Waiting[] = [];
  #isRunning = false;

  /** `publish` must not throw. */
  constructor(session: GatedSession, publish: ShovelSession['publish']) {
    this.#session = session;
    this.#publish = publish;
  }

  /** Throws if the message's properties cannot be read. */
  publish(message: ShovelMessage, done: Done): void {
    const limited = this.#limitedQueuesOf(message);
    if (limited.length === 0 && !this.#isRunning) {
      this.#publish(message, done);
      return;
    }
    this.#waiting.push({ message, done, limited });
    if (!this.#isRunning) void this.#run();
  }

  #limitedQueuesOf({ exchange, routingKey, properties }: ShovelMessage): readonly ChannelName[] {
    const { broker, vhost } = this.#session;
    const keys = [routingKey, ...readPublishProperties(properties).extraKeys];
    return vhost
      .routeByName(exchange, keys, () => readable(properties))
      .filter(
        ({ channel, effective }) =>
          effective.has('x-overflow') && roomIn(broker, channel)?.dropsOldest === false,
      )
      .map(({ channel }) => channel);
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    // The shovel hands over its other messages in this tick.
    await Promise.resolve();
    while (this.#waiting.length > 0) await this.#runRound();
    this.#isRunning = false;
  }

  async #runRound(): Promise<void> {
    const { broker } = this.#session;
    const count = this.#waiting.length;
    const queues = [...new Set(this.#waiting.flatMap(({ limited }) => limited))];
    // Without new counts the last ones decide, and the queue still refuses what does not fit.
    await broker.refresh(queues, { waitsForLeader: true, skipsWrites: true })?.catch(() => undefined);
    const rooms = new Map(queues.map((queue) => [queue, roomIn(broker, queue)]));
    const refusals: Refusals = { fullQueues: new Set(), ofRoute: new Map() };
    const answers: Promise<void>[] = [];
    for (const { message, done, limited } of this.#waiting.slice(0, count)) {
      const full = limited.filter((queue) => rooms.get(queue)?.take(message.body.length) === false);
      // Consumers may take this round's messages at once, so only the first message of a round finds a queue full.
      if (answers.length === 0) for (const queue of full) refusals.fullQueues.add(queue);
      if (full.length > 0 || refusals.ofRoute.size > 0) break;
      const answer = Promise.withResolvers<undefined>();
      answers.push(answer.promise);
      this.#publish(message, (refusal) => {
        if (refusal !== undefined) refusals.ofRoute.set(routeOf(message), refusal);
        done(refusal);
        answer.resolve(undefined);
      });
    }
    this.#waiting.splice(0, answers.length);
    this.#session.endOfTick();
    await Promise.all(answers);
    if (refusals.fullQueues.size + refusals.ofRoute.size > 0) this.#refuseFollowers(refusals);
  }

  /** The shovel publishes them again later, in the order of their source. */
  #refuseFollowers({ fullQueues, ofRoute }: Refusals): void {
    for (const waiting of this.#waiting.splice(0)) {
      const full = waiting.limited.find((queue) => fullQueues.has(queue));
      const refusal = full === undefined ? ofRoute.get(routeOf(waiting.message)) : REFUSED;
      if (refusal === undefined) this.#waiting.push(waiting);
      else waiting.done(refusal);
    }
  }
}
