/* What all conversations use. To show that a message does not come, they wait for a later one. */
import { inspect, isDeepStrictEqual } from 'node:util';
import type { Client, Consumer, Delivery, Message } from '../../rig/clients/client.js';
import { Violation } from '../compare.js';
import { MINUTE_MS } from '../script.js';
import type { World } from '../world/world.js';

export type Conversation = (talk: Talk) => Promise<void>;

const TAKE_MAX = 100;

export const words = (text: string): string[] => text.split(' ').filter(Boolean);
export const bodies = (got: readonly Message[]): string[] => got.map(({ body }) => body.toString());

/** One message for each word. */
export const messages = (text: string, fields: Partial<Message> = {}): Message[] =>
  words(text).map((body) => ({ body, ...fields }));

export function check(what: string, got: unknown, expected: unknown): void {
  if (isDeepStrictEqual(got, expected)) return;
  const show = (value: unknown): string => inspect(value, { breakLength: Infinity, compact: true, depth: 5 });
  throw new Violation('altered', `${what}: expected ${show(expected)}, but got ${show(got)}`);
}

export class Talk {
  readonly world: World;
  readonly name: string;
  readonly #cleanUps: (() => Promise<unknown>)[] = [];

  constructor(world: World, name: string) {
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
