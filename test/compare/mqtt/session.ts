import { setTimeout as sleep } from 'node:timers/promises';
import type { Endpoint } from '../../support/uniform-clients/client.ts';
import type { History } from '../../support/history/history.ts';
import type { Patience } from '../../support/harness/patience.ts';
import type { Server, Session, SessionOptions, View } from '../suite.ts';
import { Books } from './books.ts';
import { Client, type Surroundings } from './client.ts';
import type { Delivery } from './deliveries.ts';
import { LONG_SECONDS, Packets } from './packets.ts';
import { Shares } from './shares.ts';
import { State } from './state.ts';
import { isShare, WATCHER, type Disconnect, type Message, type Step } from './steps.ts';

/** Mosquitto counts in whole seconds, and looks at its deadlines ten times a second. */
const LATE_MS = 1300;
const POLL_MS = 10;
const BARRIER: Message = { id: -1, topic: '$barrier', qos: 1, retain: true };
export const FAULTS = 'Breaches of the protocol';

/** The clients of one script on one server. */
export class MqttSession implements Session<Step>, Surroundings {
  readonly packets: Packets;
  readonly shares: Shares;
  readonly books: Books | undefined;
  readonly #server: Server;
  readonly #state = new State();
  readonly #clients = new Map<string, Client>();
  /** By id, with the time of the step and the time at which the server had surely got the message. */
  readonly #messages = new Map<number, Message & { readonly from: number; until?: number }>();
  readonly #retainedTopics = new Set<string>();
  /** A server may pass a QoS 2 message on at its PUBLISH or its PUBREL, so its deliveries are counted only after that. */
  readonly #unreleased = { delivered: [] as number[], completed: [] as number[] };
  readonly #faults = new Set<string>();
  readonly #isSlow: boolean;
  #connections = 0;
  #arrivals = 0;

  constructor(server: Server, options: SessionOptions) {
    this.#server = server;
    this.#isSlow = options.isSlow;
    this.books = options.keepsBooks ? new Books(this.#state) : undefined;
    this.packets = new Packets(options);
    this.shares = new Shares(this.#state, (text) => this.onFault(text));
  }

  static async open(server: Server, options: SessionOptions): Promise<MqttSession> {
    const session = new MqttSession(server, options);
    const filters = [{ filter: '$w/+', qos: 2, retainAsPublished: true }] as const;
    await session.perform({ do: 'connect', client: WATCHER, version: 5, clean: true });
    await session.perform({ do: 'subscribe', client: WATCHER, filters });
    return session;
  }

  async perform(step: Step): Promise<void> {
    const state = this.#state.of(step.client);
    // A shared QoS 2 message ends with the session that was chosen for it [MQTT-4.8.2-5], so the books must first see who that is.
    const mayBeChosen = [...(state.subscriptions ?? [])].some(
      ([filter, { qos }]) => isShare(filter) && qos === 2,
    );
    if (mayBeChosen && (step.do === 'connect' || step.do === 'disconnect')) await this.#awaitStore();
    for (const client of this.#clients.values()) client.forget();
    this.shares.before(step);
    if (!state.allows(step)) return;
    this.books?.before(step);
    const client = this.#client(step.client);
    const messages = ('messages' in step && step.messages) || [];
    const noted = messages.map((message) => this.#note(message));
    let waits = messages.some(({ expiry }) => expiry === 'short');
    if (step.do === 'disconnect') {
      waits ||= state.expiryAfter(step) === 'short' || state.willAfter(step)?.delay === 'short';
      await this.#disconnect(client, step);
    } else state.apply(step);
    if (step.do === 'connect') {
      if (step.will) this.#note(step.will);
      this.#check(await client.connect(step));
    } else client.send(step);
    await this.#settle();
    for (const message of noted) message.until = performance.now();
    if (waits) await sleep(this.packets.shortSeconds * 1000 + LATE_MS);
    // The other steps send nothing to other clients.
    if (['publish', 'connect', 'disconnect', 'release'].includes(step.do)) await this.#settle(true);
    if (this.#isSlow) await this.#awaitStore();
  }

  async observe(): Promise<View> {
    await this.#settle();
    const { delivered, completed } = this.#unreleased;
    const clients = [...this.#clients];
    const closed = clients.filter(([, { connection }]) => connection?.socket.closed);
    return Object.assign(
      {
        [FAULTS]: [...this.#faults].sort(),
        'Closed by the server': closed.map(([name]) => name),
        'Shared subscriptions': this.shares.lines(),
        'Released QoS 2 messages': completed.map(
          (id) => `m${id}, deliveries: ${delivered.filter((one) => one === id).length}`,
        ),
      },
      ...clients.map(([, client]) => client.view()),
    ) as View;
  }

  async drain(patience: Patience): Promise<History[]> {
    const { history } = this.books!;
    for (const [client, { subscriptions, connection, isHolding }] of this.#state.clients) {
      const isAway = !connection || this.#client(client).connection?.socket.closed;
      if (subscriptions && isAway) await this.perform({ do: 'connect', client, version: 5 });
      if (isHolding) await this.perform({ do: 'flow', client });
    }
    await this.#awaitStore();
    while (history.missing.length > 0 && !patience.isOver) {
      await sleep(POLL_MS);
      await this.#awaitStore();
    }
    return [history];
  }

  async close(): Promise<void> {
    const disconnect = this.packets.disconnect({ do: 'disconnect', client: '', how: 'normal' }, 'none');
    const end = async (name: string, client: Client, last: readonly Message[] = []): Promise<void> => {
      const state = this.#state.of(name);
      if (state.subscriptions === undefined) return;
      const canEnd = state.connection && (state.connection.version === 5 || state.connection.clean);
      if (!canEnd) await client.connect({ do: 'connect', client: name, version: 5, clean: true });
      await client.leave(last, disconnect);
    };
    const others = [...this.#clients].filter(([name]) => name !== WATCHER);
    await Promise.all(others.map(([name, client]) => end(name, client)));
    const empty = [...this.#retainedTopics].map((topic): Message => ({ id: 0, topic, qos: 0, retain: true }));
    await end(WATCHER, this.#client(WATCHER), empty);
  }

  nextEndpoint(): Endpoint {
    const { endpoints } = this.#server;
    return endpoints[this.#connections++ % endpoints.length]!;
  }

  /** The interval must have shrunk by the time that the message has waited [MQTT-3.3.2-6]. A short one may be gone by rounding. */
  describeExpiry(id: number, seconds: number | undefined): Delivery['expiry'] {
    const now = performance.now();
    const { expiry, from = now, until = now } = this.#messages.get(id) ?? {};
    if (expiry === 'short' && (seconds ?? 0) <= this.packets.shortSeconds) return undefined;
    if (seconds === undefined) return undefined;
    const waitedMs = (LONG_SECONDS - seconds) * 1000;
    return waitedMs >= now - until - 2000 && waitedMs <= now - from + 2000 ? 'right' : seconds;
  }

  onUnreleased(event: 'delivered' | 'completed', id: number): void {
    this.#unreleased[event].push(id);
  }

  onArrival(): void {
    this.#arrivals++;
  }

  onFault(text: string): void {
    this.#faults.add(text);
  }

  #client(name: string): Client {
    if (!this.#clients.has(name)) this.#clients.set(name, new Client(name, this.#state.of(name), this));
    return this.#clients.get(name)!;
  }

  #note(message: Message): { until?: number } {
    if (message.retain) this.#retainedTopics.add(message.topic);
    this.#messages.set(message.id, { ...message, from: performance.now() });
    return this.#messages.get(message.id)!;
  }

  async #disconnect(client: Client, step: Disconnect): Promise<void> {
    const state = this.#state.of(step.client);
    const packet = step.how && this.packets.disconnect(step, state.connection?.expiry && step.expiry);
    state.apply(step);
    this.#check(await client.leave(step.messages ?? [], packet));
  }

  /** Pings until no client has anything more to say. It begins with those that have sent something, or with all. */
  async #settle(isEveryone = false): Promise<void> {
    const connections = [...this.#clients.values()].flatMap(({ connection }) => connection ?? []);
    for (let due = connections.filter(({ isDirty }) => isEveryone || isDirty); due.length > 0;) {
      for (const isInTime of await Promise.all(due.map((one) => one.ping()))) this.#check(isInTime);
      due = connections.filter(({ isDirty }) => isDirty);
    }
  }

  /** Polymq sends some packets only after a write, which no ping waits for. A later write does, and one delivery can need two. */
  async #awaitStore(): Promise<void> {
    const watcher = this.#client(WATCHER);
    this.#note(BARRIER);
    for (let quiet = 0; quiet < 2;) {
      const before = this.#arrivals;
      watcher.store(BARRIER);
      await this.#settle();
      await this.#settle(true);
      quiet = this.#arrivals === before ? quiet + 1 : 0;
    }
  }

  #check(isInTime: boolean): void {
    if (!isInTime) this.onFault('the server does not answer');
  }
}
