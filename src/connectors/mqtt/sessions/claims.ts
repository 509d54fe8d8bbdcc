/* A delivery that has begun must be completed, even after an UNSUBSCRIBE [MQTT-3.10.4-3]. See docs/adr/0056-mqtt.md. */
import type { ChannelName } from '../../../core/channel-name.ts';
import type { Subscription } from '../publishing/subscriber.ts';
import type { Queues } from '../store/queues.ts';
import type { MqttSession, SessionRecord } from './session.ts';

/** The messages of a shared subscription that a former member has been sent, and that nobody has settled. They stay in the shared queue. */
export interface ShareClaim {
  /** The subscription that has ended. Its options apply if the messages are sent again. */
  readonly subscription: Subscription;
  readonly sequences: Set<number>;
}

export type Claimant = Pick<SessionRecord, 'clientId' | 'incarnation' | 'claims'>;

/** The key of a claim among a connection's sources, which is no valid filter. */
export function claimKey(channel: ChannelName): string {
  return `#${channel}`;
}

/** The claims of all sessions, by shared queue. Each session holds its own, and stores them in its record. */
export class Claims {
  readonly #holders = new Map<ChannelName, Set<MqttSession>>();
  readonly #queues: Queues;
  readonly #onUnclaimed: (channel: ChannelName) => void;

  /** `onUnclaimed` is called when the last claim on a queue has ended. */
  constructor(queues: Queues, onUnclaimed: (channel: ChannelName) => void) {
    this.#queues = queues;
    this.#onUnclaimed = onUnclaimed;
  }

  isClaimed(channel: ChannelName): boolean {
    return this.#holders.has(channel);
  }

  sequencesIn(channel: ChannelName): Set<number> {
    const holders = [...(this.#holders.get(channel) ?? [])];
    return new Set(holders.flatMap((session) => [...(session.claims?.get(channel)?.sequences ?? [])]));
  }

  add(
    session: MqttSession,
    channel: ChannelName,
    subscription: Subscription,
    sequences: readonly number[],
  ): void {
    if (sequences.length === 0 || session.isEnded) return;
    const earlier = session.claims?.get(channel)?.sequences ?? [];
    session.claims ??= new Map();
    session.claims.set(channel, { subscription, sequences: new Set([...earlier, ...sequences]) });
    this.#holders.getOrInsertComputed(channel, () => new Set<MqttSession>()).add(session);
  }

  /** Claims what an earlier connection may have been sent, and this one has not got again yet. Returns whether there is any. */
  async addReturned(
    session: MqttSession,
    channel: ChannelName,
    subscription: Subscription,
  ): Promise<boolean> {
    const returned: number[] = [];
    for await (const page of this.#queues.pagesOf(channel, { state: 'ready', after: 0 })) {
      for (const { sequence, attempt } of page) if (attempt > 0) returned.push(sequence);
      // A queue dispatches in order, so the rest has never left it.
      if (page.at(-1)?.attempt === 0) break;
    }
    this.add(session, channel, subscription, returned);
    return returned.length > 0;
  }

  /** Ends the claims on messages that are gone, such as those that have expired or were settled before a restart. */
  async check(channel: ChannelName): Promise<void> {
    const gone = this.sequencesIn(channel);
    if (gone.size === 0) return;
    const upTo = [...gone].reduce((a, b) => Math.max(a, b));
    for await (const page of this.#queues.pagesOf(channel, { state: 'any', after: 0, upTo }))
      for (const { sequence } of page) gone.delete(sequence);
    for (const sequence of gone) this.remove(channel, sequence);
  }

  /** For a message that has left its queue, whoever has settled it. */
  remove(channel: ChannelName, sequence: number): void {
    const holders = this.#holders.get(channel);
    if (holders === undefined) return;
    for (const session of holders) {
      const sequences = session.claims?.get(channel)?.sequences;
      if (sequences?.delete(sequence) === true && sequences.size === 0) this.end(session, channel);
    }
  }

  end(session: MqttSession, channel: ChannelName): void {
    if (session.claims?.delete(channel) !== true) return;
    session.deliveries?.cancel(claimKey(channel));
    const holders = this.#holders.get(channel);
    holders?.delete(session);
    if (holders?.size !== 0) return;
    this.#holders.delete(channel);
    this.#onUnclaimed(channel);
  }

  /** For a reset, which has emptied the queues. */
  clear(): void {
    const holders = [...this.#holders];
    this.#holders.clear();
    for (const [channel, sessions] of holders) for (const session of sessions) this.end(session, channel);
  }
}
