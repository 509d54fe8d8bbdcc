/* What all conversations use. To show that a message does not come, they wait for a later one. */
import { inspect, isDeepStrictEqual } from 'node:util';
import type { Client, Consumer, Delivery, Message } from '../../support/uniform-clients/client.ts';
import { Violation } from '../compare.ts';
import { optionsOf } from '../fields/paths.ts';
import { countQueues } from '../invariants.ts';
import { MINUTE_MS, type Setup } from '../script.ts';
import type { Request } from '../world/servers.ts';
import type { World } from '../world/world.ts';

export type Conversation = ((talk: Talk) => Promise<void>) & { readonly sets?: readonly string[] };

/** Counts these options as generated. The conversation fails if it does not set them. */
export const setting = (conversation: Conversation, sets: readonly string[]): Conversation =>
  Object.assign(conversation, { sets });

const TAKE_MAX = 100;

export const words = (text: string): string[] => text.split(' ').filter(Boolean);
export const fields = (prefix: string, names: string): string[] => words(names).map((name) => prefix + name);
export const bodies = (got: readonly Message[]): string[] => got.map(({ body }) => body.toString());

/** One message for each word. */
export const messages = (text: string, fields: Partial<Message> = {}): Message[] =>
  words(text).map((body) => ({ body, ...fields }));

export function check(what: string, got: unknown, expected: unknown): void {
  if (isDeepStrictEqual(got, expected)) return;
  const show = (value: unknown): string => inspect(value, { breakLength: Infinity, compact: true, depth: 5 });
  throw new Violation('altered', `${what}: expected ${show(expected)}, but got ${show(got)}`);
}

/** It may have further fields. */
export function contains(what: string, got: object | undefined, expected: object): void {
  check(what, Object.fromEntries(Object.entries(got ?? {}).filter(([name]) => name in expected)), expected);
}

export async function refuses(what: string, call: Promise<unknown>, reason: RegExp): Promise<void> {
  const [result] = await Promise.allSettled([call]);
  if (result.status === 'fulfilled') throw new Violation('accepted', `${what} was not refused`);
  const text = `${String(result.reason.code)} ${String(result.reason)}`;
  if (!reason.test(text)) throw new Violation('error', `${what} was refused with ${text}`);
}

export class Talk {
  readonly world: World;
  readonly name: string;
  /** The options that it has set. */
  readonly options: Set<string>;
  readonly #cleanUps: (() => Promise<unknown>)[] = [];

  constructor(world: World, name: string, options = new Set<string>()) {
    this.options = options;
    this.world = world;
    this.name = name;
  }

  atEnd(cleanUp: () => Promise<unknown>): void {
    this.#cleanUps.unshift(cleanUp);
  }

  async end(): Promise<void> {
    for (const cleanUp of this.#cleanUps) await cleanUp();
    this.world.cutClients();
  }

  async create<C extends Client>(
    client: C,
    suffix = '',
    options?: Parameters<C['create']>[1],
  ): Promise<string> {
    const name = this.name + suffix;
    await client.create(name, options);
    this.atEnd(() => client.remove(name));
    return name;
  }

  /** The caller starts that broker, and need not clean up in it. */
  withOwnBroker(): Talk {
    return new Talk(this.world.spare(), this.name, this.options);
  }

  /** Starts its own broker with this configuration file and these environment variables, and records the settings of both. */
  start(config: object = {}, environment: Setup['settings'] = {}): Promise<void> {
    return this.world.broker.start(this.note('setting', config), this.note('setting', environment));
  }

  /** A part of this conversation whose resources have another name. */
  named(name: string): Talk {
    return new Talk(this.world, name, this.options);
  }

  /** Records the options of a definition that is about to be sent. */
  note<Definition>(kind: string, definition: Definition): Definition {
    for (const option of optionsOf(kind, definition)) this.options.add(option);
    return definition;
  }

  /** Creates a resource with the admin API, and returns its id. */
  async define(kind: string, definition: object): Promise<string> {
    const { broker } = this.world;
    const { id } = await broker.api<{ id: string }>(
      'POST',
      `/resources/${kind}`,
      this.note(kind, definition),
    );
    this.atEnd(() => broker.api('DELETE', `/resources/${kind}/${encodeURIComponent(id)}`));
    return id;
  }

  /** The messages of a queue, in any state. */
  async count(channel: string): Promise<number> {
    const { ready = 0, inFlight = 0, delayed = 0 } = (await countQueues(this.world)).get(channel) ?? {};
    return ready + inFlight + delayed;
  }

  async urlOf(path: string): Promise<string> {
    return `http://${await this.world.webhooks.address()}/${path}`;
  }

  /** At least `count` requests to `urlOf(path)`. */
  async requests(path: string, count: number): Promise<readonly Request[]> {
    const got = () => this.world.webhooks.requests.get(path) ?? [];
    await this.world.until(`${count} requests to /${path}`, () => got().length >= count);
    return got();
  }

  /** The JSON of the first of them. */
  async posted<Body = object>(path: string): Promise<Body> {
    return JSON.parse(String((await this.requests(path, 1))[0]!.body));
  }

  advance(minutes: number): Promise<void> {
    return this.world.broker.advance(minutes * MINUTE_MS);
  }

  /** At least `count` messages. */
  async take<D extends Delivery>(what: string, from: Pick<Consumer<D>, 'take'>, count: number): Promise<D[]> {
    const got: D[] = [];
    await this.world.untilNo(async () => {
      if (got.push(...(await from.take(TAKE_MAX, 0))) >= count) return undefined;
      return new Violation('lost', `${what}: expected ${count} messages, but got [${bodies(got).join(' ')}]`);
    });
    return got;
  }

  /** The next messages must have these words as their bodies. */
  async gets<D extends Delivery>(what: string, from: Pick<Consumer<D>, 'take'>, text: string): Promise<D[]> {
    const got = await this.take(what, from, words(text).length);
    check(what, bodies(got), words(text));
    return got;
  }

  /** The same in any order, for a consumer that fetches. It acknowledges them. */
  async drains<D extends Delivery>(what: string, from: Consumer<D>, text: string): Promise<D[]> {
    const got = await this.take(what, from, words(text).length);
    got.push(...(await from.take(TAKE_MAX, 0)));
    check(what, bodies(got).sort(), words(text).sort());
    if (got.length > 0) await from.ack(got);
    return got;
  }
}
