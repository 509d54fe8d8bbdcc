/*
 * The scripts leave out what would make the servers' states part through a choice that the standard allows:
 * - A burst does not mix QoS 2 with other levels, and only the watcher gets a message whose PUBREL is held back. Mosquitto passes a QoS 2
 *   message on at its PUBREL, and Polymq at its PUBLISH.
 * - A client with overlapping filters, or with both shared and own ones, has a Receive Maximum or holds acknowledgements back, but
 *   not both. The number of copies and the choice of members would decide what fits.
 * - Overlapping filters agree on Retain As Published, for which the standard has no rule when one copy serves several.
 * - Shared messages do not expire, because the choice of the member would decide whether they do.
 * Keep-alive, topic aliases, Maximum Packet Size, logins and malformed packets have their own tests, and `npm run test:mqtt`.
 */
import type { Random } from '../../support/harness/random.ts';
import { skipsWill } from './differences.ts';
import { State } from './state.ts';
import {
  GROUP_H_ID,
  MEMBERS,
  OVERLAPPING,
  SHARED_TOPICS,
  SHARES,
  WATCHED_TOPIC,
  type Connect,
  type Duration,
  type Filter,
  type Message,
  type Qos,
  type Step,
} from './steps.ts';

const TOPICS = ['a/1', 'a/1', 'a/1', 'a/2', 'a/2', 'b/1', 'a', 'a/', 'b/2/x', '$d/1'];
/** Within each list, no topic matches two filters. */
const DISJOINT_FILTERS = [
  ['+/#', '$d/#'],
  ['a/#', 'b/+', 'b/+/x'],
  ['+/1', 'a/2', '+'],
  ['a/+', 'b/#', '$d/1'],
];
const OVERLAPPING_FILTERS = ['+/#', 'a/#', 'a/+', '+/1', 'a/1', '+/+'];
/** Each costs a wait of more than two seconds. */
const SHORT_TIMES_MAX = 2;
/** The chance of a step in which Mosquitto is known to be wrong. Such a script may end early. */
const RARELY = 0.04;

/** What a client keeps to throughout a script. */
interface Profile {
  readonly name: string;
  readonly version: 4 | 5;
  readonly receiveMaximum: number | undefined;
  readonly mayHold: boolean;
  readonly filters: readonly string[];
  readonly shares: readonly Filter[];
  readonly retainAsPublished: boolean;
}

class Generator {
  readonly #random: Random;
  readonly #isCluster: boolean;
  readonly #state = new State();
  readonly #profiles: readonly Profile[];
  readonly #steps: Step[] = [];
  #shortTimes: number;
  #lastId = 0;

  constructor(random: Random, isCluster: boolean) {
    this.#random = random;
    this.#isCluster = isCluster;
    this.#shortTimes = random.chance(0.4) ? SHORT_TIMES_MAX : 0;
    const names = this.#pick(['abc', 'ab', 'abo', 'ao', 'ast', 'stu', 'aost', 'as']);
    this.#profiles = Array.from(names, (name) => this.#profile(name));
  }

  script(): Step[] {
    for (const profile of this.#profiles) {
      this.#add(this.#connect(profile));
      this.#add(this.#subscribe(profile));
      if (profile.mayHold && this.#maybe(0.4)) this.#add({ do: 'hold', client: profile.name });
    }
    for (const length = 40 + this.#random.below(12); this.#steps.length < length;)
      this.#add(this.#step(this.#pick(this.#profiles)));
    // In the end, everybody takes what is left.
    for (const profile of this.#profiles) {
      const { connection, subscriptions, isHolding, unreleased } = this.#state.of(profile.name);
      if (subscriptions && !connection) this.#add({ ...this.#connect(profile), clean: undefined });
      if (isHolding) this.#add({ do: 'flow', client: profile.name });
      if (unreleased > 0) this.#add({ do: 'release', client: profile.name, repeats: true });
    }
    return this.#steps;
  }

  #add(step: Step): void {
    const client = this.#state.of(step.client);
    const isWatched = client.will?.topic === WATCHED_TOPIC;
    // A script goes on after a will that Mosquitto drops only if the watcher alone gets it. Mosquitto also keeps an ended session for as
    // long as it postpones the will, so that script must end at once, which needs the watcher.
    const isUsable =
      step.do === 'connect' ? isWatched || this.#rarely() : (isWatched || this.#isCluster) && this.#rarely();
    if (skipsWill(client, step) && !isUsable) return;
    client.apply(step);
    this.#steps.push(step);
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#random.below(items.length)]!;
  }

  #maybe(probability: number): true | undefined {
    return this.#random.chance(probability) || undefined;
  }

  /** Polymq as the reference has none of Mosquitto's faults. */
  #rarely(): boolean {
    return this.#random.chance(this.#isCluster ? 0.4 : RARELY);
  }

  #qos(): Qos {
    return this.#pick([0, 1, 1, 2, 2]);
  }

  #duration(shortChance: number): Duration {
    return this.#random.chance(shortChance) && this.#shortTimes-- > 0 ? 'short' : 'long';
  }

  #profile(name: string): Profile {
    const version = this.#random.chance(0.7) ? 5 : 4;
    const isMember = MEMBERS.includes(name);
    const receiveMaximum = version === 5 && this.#maybe(0.6) ? this.#pick([1, 1, 2, 3, 5]) : undefined;
    const hasOwn = !isMember || this.#random.chance(0.5);
    const isMixed = name === OVERLAPPING || (isMember && hasOwn);
    const retainAsPublished = version === 5 && this.#random.chance(0.3);
    const shares = isMember ? (version === 5 ? [SHARES.g, SHARES.g, SHARES.h] : [SHARES.g]) : [];
    const qos = this.#pick<Qos>([0, 1, 1, 1, 2, 2, 2]);
    return {
      name,
      version,
      receiveMaximum,
      mayHold: !isMixed || receiveMaximum === undefined,
      filters: name === OVERLAPPING ? OVERLAPPING_FILTERS : hasOwn ? this.#pick(DISJOINT_FILTERS) : [],
      shares: shares.map((filter) => ({ filter, qos, retainAsPublished: retainAsPublished || undefined })),
      retainAsPublished,
    };
  }

  #step(profile: Profile): Step {
    const client = profile.name;
    const { connection, isHolding, unreleased, subscriptions } = this.#state.of(client);
    const connected = this.#profiles.filter(({ name }) => this.#state.of(name).connection);
    if (!connection)
      return connected.length > 0 && this.#maybe(0.5)
        ? this.#publish(this.#pick(connected))
        : this.#connect(profile);
    const choices: [weight: number, step: () => Step][] = [
      [30, () => this.#publish(profile)],
      [subscriptions?.size ? 10 : 50, () => this.#subscribe(profile)],
      [isHolding ? 7 : 3, () => this.#unsubscribe(profile)],
      [10, () => this.#disconnect(profile)],
      [5, () => this.#connect(profile)],
      [profile.mayHold && !isHolding ? 14 : 0, () => ({ do: 'hold', client })],
      [isHolding ? 4 : 0, () => ({ do: 'flow', client })],
      [isHolding ? 30 : 0, () => this.#ack(profile)],
      [3, () => ({ do: 'begin', client, id: ++this.#lastId })],
      [unreleased > 0 ? 5 : 0, () => ({ do: 'release', client, repeats: this.#maybe(0.6) })],
    ];
    let rest = this.#random.below(choices.reduce((sum, [weight]) => sum + weight, 0));
    return choices.find(([weight]) => (rest -= weight) < 0)![1]();
  }

  #connect(profile: Profile): Connect {
    const { name } = profile;
    const isPlain = name !== OVERLAPPING && !MEMBERS.includes(name);
    const changesVersion = isPlain && profile.receiveMaximum === undefined && this.#maybe(0.15);
    const version = changesVersion ? (profile.version === 5 ? 4 : 5) : profile.version;
    const step: Connect = { do: 'connect', client: name, version, clean: this.#maybe(0.15) };
    const topic = this.#random.chance(0.5) ? WATCHED_TOPIC : this.#pick(TOPICS);
    const will = this.#maybe(0.4) && this.#message(topic, this.#qos(), version, 0);
    if (version === 4) return { ...step, will };
    const { receiveMaximum } = profile;
    return {
      ...step,
      expiry: this.#maybe(0.88) && this.#duration(0.1),
      receiveMaximum: receiveMaximum && this.#rarely() ? 1 + this.#random.below(5) : receiveMaximum,
      will: will && { ...will, delay: this.#maybe(0.45) && this.#duration(0.7) },
    };
  }

  #disconnect({ name }: Profile): Step {
    const { connection, subscriptions } = this.#state.of(name);
    const { version } = connection!;
    const how = this.#pick([undefined, undefined, 'normal', version === 5 ? 'with-will' : 'normal'] as const);
    const setsExpiry = how && version === 5 ? this.#maybe(0.2) : undefined;
    // A client that leaves could get its own messages or not, which would be a race.
    const publishes =
      subscriptions?.size === 0 ||
      (this.#profiles.find((one) => one.name === name)!.filters.length === 0 && this.#maybe(0.5));
    const qos = this.#pick<Qos>([0, 1]);
    return {
      do: 'disconnect',
      client: name,
      how,
      expiry: setsExpiry && (this.#maybe(0.5) ? 'none' : this.#duration(0.8)),
      messages: publishes
        ? [1, 2, 3].map(() => this.#message(this.#pick(TOPICS), qos, version, 0))
        : undefined,
    };
  }

  #message(topic: string, qos: Qos, version: number, shortChance: number): Message {
    const mayExpire = version === 5 && !SHARED_TOPICS.includes(topic);
    return {
      id: ++this.#lastId,
      topic,
      qos,
      retain: this.#maybe(0.2),
      expiry: mayExpire ? this.#maybe(0.25) && this.#duration(shortChance) : undefined,
      hasProperties: version === 5 ? this.#maybe(0.15) : undefined,
    };
  }

  #publish({ name: client }: Profile): Step {
    const { version } = this.#state.of(client).connection!;
    const qos = this.#qos();
    if (this.#maybe(0.06)) {
      // Empty messages cannot be told from each other's copies, so none is queued for overlapping filters.
      const { subscriptions, connection } = this.#state.of(OVERLAPPING);
      const empty = {
        id: 0,
        topic: this.#pick(TOPICS),
        qos: subscriptions && !connection ? 0 : qos,
        retain: true,
      };
      return { do: 'publish', client, messages: [empty] };
    }
    const hasMembers = this.#profiles.some(({ shares }) => shares.length > 0);
    const topics = hasMembers ? this.#pick([SHARED_TOPICS, [...SHARED_TOPICS, 'a/1'], TOPICS]) : TOPICS;
    const isWaiting = [...this.#state.clients.values()].some(
      ({ isHolding, connection }) => isHolding || !connection,
    );
    const isMixed = qos < 2 && this.#maybe(0.3);
    const messages = Array.from({ length: this.#pick([1, 1, 1, 2, 3, 6, 9]) }, () =>
      this.#message(this.#pick(topics), isMixed ? this.#pick([0, 1]) : qos, version, isWaiting ? 0.5 : 0.05),
    );
    return { do: 'publish', client, messages };
  }

  #subscribe(profile: Profile): Step {
    const { name: client, filters, shares } = profile;
    const { connection, subscriptions } = this.#state.of(client);
    if (shares.length > 0 && (filters.length === 0 || this.#maybe(0.65))) {
      const share = this.#pick(shares);
      return {
        do: 'subscribe',
        client,
        filters: [share],
        id: share.filter === SHARES.h ? GROUP_H_ID : undefined,
      };
    }
    const qos = this.#pick<Qos>([0, 1, 1, 2, 2, 2]);
    const names = new Set(
      [filters[0]!, this.#pick(filters), this.#pick(filters)].slice(this.#random.below(3)),
    );
    const chosen = Array.from(names, (filter): Filter => {
      const earlier = subscriptions!.get(filter);
      if (connection!.version === 4) return { filter, qos };
      const retainAsPublished =
        client === OVERLAPPING ? profile.retainAsPublished || undefined : this.#maybe(0.3);
      const options = earlier && !this.#rarely() ? earlier : { noLocal: this.#maybe(0.2), retainAsPublished };
      return { ...options, filter, qos, retainHandling: this.#pick([undefined, undefined, 1, 2]) };
    });
    // The last digit tells the QoS of an identifier's subscription.
    const id = connection!.version === 5 && this.#maybe(0.7) ? ++this.#lastId * 10 + qos : undefined;
    return { do: 'subscribe', client, filters: chosen, id };
  }

  #unsubscribe({ name: client, filters, shares }: Profile): Step {
    const all = [...filters, ...shares.map(({ filter }) => filter)];
    return {
      do: 'unsubscribe',
      client,
      filters: [this.#pick(all), this.#pick(all)].slice(this.#random.below(2)),
    };
  }

  #ack({ name: client, receiveMaximum }: Profile): Step {
    const refuses = receiveMaximum === undefined ? this.#maybe(0.1) : this.#rarely() || undefined;
    return { do: 'ack', client, count: this.#pick([1, 1, 2, 5]), skip: this.#maybe(0.2) && 1, refuses };
  }
}

export function generate(random: Random, isCluster: boolean): Step[] {
  return new Generator(random, isCluster).script();
}
