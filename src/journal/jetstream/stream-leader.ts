// Moves the NATS leader of a replicated stream, and notices when it has moved. See docs/adr/0091.
import type { StreamInfo } from '@nats-io/jetstream';
import { PermissionViolationError, type NatsConnection } from '@nats-io/transport-node';
import type { Clock } from '../../base/clock.ts';
import { realSleep, within } from '../../base/within.ts';
import { isCaughtUp } from './nats-replicas.ts';
import { PublishError, type Placed } from './stream.ts';

const TIMEOUT_MS = 1_000;
/** How long a publish is unanswered before the stream's leader is checked. */
const OVERDUE_MS = 150;
/** A new leader accepts publishes a moment after the time that it reports. */
const TAKE_OVER_MS = 50;
/** While the leader moves, a request is dropped or answered late, so it is soon repeated. */
const POLL_MS = 25;
const POLLS_MAX = 40;

/** The connections whose user may not move a leader. */
const denied = new WeakSet<NatsConnection>();

interface StreamLeaderParts {
  readonly nc: NatsConnection;
  readonly name: string;
  readonly clock: Clock;
}

/** `absent`: the server holds no replica of the stream. `unknown`: the stream has no leader, or did not answer. */
type ServerState = 'leads' | 'current' | 'behind' | 'absent' | 'unknown';

/** The state of the connected server in a stream. Never rejects. */
export async function serverStateIn(nc: NatsConnection, stream: string): Promise<ServerState> {
  return stateOf(await infoOf(nc, stream, TIMEOUT_MS), nc.info?.server_name);
}

function stateOf(info: StreamInfo | undefined, server: string | undefined): ServerState {
  const { leader, replicas = [] } = info?.cluster ?? {};
  if (leader === undefined || server === undefined) return 'unknown';
  if (leader === server) return 'leads';
  const replica = replicas.find(({ name }) => name === server);
  if (replica === undefined) return 'absent';
  // NATS reports 0 for a replica that has never answered.
  return replica.active > 0 && isCaughtUp(replica) ? 'current' : 'behind';
}

/** Undefined unless a leader answers. */
async function infoOf(nc: NatsConnection, stream: string, timeout: number): Promise<StreamInfo | undefined> {
  const answer = await nc.request(`$JS.API.STREAM.INFO.${stream}`, '', { timeout }).catch(() => undefined);
  const info = answer?.json<StreamInfo>();
  return info?.cluster?.leader === undefined ? undefined : info;
}

interface InFlight {
  readonly sentAt: number;
  readonly reject: (error: PublishError) => void;
}

export class StreamLeader {
  readonly #parts: StreamLeaderParts;
  readonly #inFlight = new Map<Promise<number>, InFlight>();
  #isWatching = false;
  #moving: Promise<void> | undefined;

  constructor(parts: StreamLeaderParts) {
    this.#parts = parts;
  }

  /** Sends a publish, which waits while this node moves the leader. */
  publish(send: () => Promise<number>): Promise<number> {
    if (this.#moving !== undefined) return this.#moving.then(() => this.publish(send));
    return new Promise((resolve, reject) => {
      const answer = send();
      this.#inFlight.set(answer, { sentAt: this.#parts.clock.now(), reject });
      const forget = (): void => void this.#inFlight.delete(answer);
      answer.then(forget, forget);
      answer.then(resolve, reject);
      if (!this.#isWatching) void this.#watch();
    });
  }

  /** See `FencedStream.placeLeader`. */
  async place(): Promise<Placed> {
    const { nc, name } = this.#parts;
    const server = nc.info?.server_name;
    if (server === undefined) return 'later';
    if (denied.has(nc)) return 'settled';
    const state = await serverStateIn(nc, name);
    if (state === 'leads' || state === 'absent') return 'settled';
    if (state !== 'current') return 'later';
    const moved: PromiseWithResolvers<void> = Promise.withResolvers();
    this.#moving = moved.promise;
    try {
      await this.#moveTo(server);
      return 'attempted';
    } finally {
      this.#moving = undefined;
      moved.resolve();
    }
  }

  /**
   * A leader that steps down drops its unanswered publishes without a word. So a publish that is older than the stream's leader fails at
   * once, with an unknown outcome. A wrong guess costs only a read of the stream.
   */
  async #watch(): Promise<void> {
    const { nc, name, clock } = this.#parts;
    this.#isWatching = true;
    while (this.#inFlight.size > 0) {
      const before = [...this.#inFlight.keys()];
      await realSleep(clock, OVERDUE_MS);
      if (!before.some((answer) => this.#inFlight.has(answer))) continue;
      const { ts = '', cluster } = (await infoOf(nc, name, OVERDUE_MS)) ?? {};
      const ledSince = clock.now() - (Date.parse(ts) - Date.parse(cluster?.leader_since ?? ''));
      for (const [answer, { sentAt, reject }] of this.#inFlight) {
        if (!(sentAt < ledSince + TAKE_OVER_MS)) continue;
        this.#inFlight.delete(answer);
        reject(new PublishError('unknown', 'the NATS leader of the stream has changed'));
      }
    }
    this.#isWatching = false;
  }

  async #moveTo(server: string): Promise<void> {
    const { nc, name, clock } = this.#parts;
    await within(clock, TIMEOUT_MS, Promise.allSettled(this.#inFlight.keys()));
    const before = this.#inFlight.size > 0 ? undefined : await infoOf(nc, name, TIMEOUT_MS);
    if (before === undefined || stateOf(before, server) !== 'current') return;
    const after = await this.#stepDown(before, server);
    // A damaged replica counts as current, but must not lead. A purge may look the same, and only delays the move.
    if (after !== undefined && after.state.messages < before.state.messages)
      await this.#stepDown(after, before.cluster?.leader);
  }

  /** Resolves with the next leader's view of the stream, or with undefined if the leader stays or the election takes long. */
  async #stepDown(before: StreamInfo, preferred: string | undefined): Promise<StreamInfo | undefined> {
    const { nc, name, clock } = this.#parts;
    const request = JSON.stringify({ placement: { preferred } });
    try {
      const answer = await nc.request(`$JS.API.STREAM.LEADER.STEPDOWN.${name}`, request, {
        timeout: TIMEOUT_MS,
      });
      if (answer.json<{ success?: boolean }>().success !== true) return undefined;
    } catch (error) {
      if (error instanceof Error && error.cause instanceof PermissionViolationError) denied.add(nc);
      return undefined;
    }
    let after: StreamInfo | undefined;
    const poll = async (): Promise<void> => {
      const info = await infoOf(nc, name, TIMEOUT_MS);
      if (info?.cluster?.leader !== before.cluster?.leader) after ??= info;
    };
    for (let polls = 0; after === undefined && polls < POLLS_MAX; polls++) {
      void poll();
      await realSleep(clock, POLL_MS);
    }
    return after;
  }
}
