import type { ApiName, Requests } from '../../../src/connectors/kafka/wire/codec.ts';
import type { Sparse } from '../../../src/connectors/kafka/wire/schema.ts';
import type { Login } from '../../support/uniform-clients/client.ts';
import type { Server, SessionOptions, View } from '../suite.ts';
import { Books } from './books.ts';
import { Client, type Answer } from './client.ts';
import { DEAD_LETTER_TOPIC } from './share/steps.ts';

export interface KnownTopic {
  readonly id: string;
  /** The address of each partition's leader. */
  readonly leaders: readonly string[];
}

export const topicOf = (at: string): string => at.slice(0, 1);
export const partitionOf = (at: string): number => Number(at.slice(1));

/** The items for each key, in the order of their first appearance. */
export function groupBy<Item>(items: readonly Item[], keyOf: (item: Item) => string): [string, Item[]][] {
  return [...new Set(items.map(keyOf))].map((key) => [key, items.filter((item) => keyOf(item) === key)]);
}

/** What the clients of one script share: their names, their metadata, and the lines that they have seen. */
export class Context {
  readonly isSlow: boolean;
  readonly nodes: readonly string[];
  readonly admin: Client;
  readonly books = new Books();
  /** The topics that exist, by their names in the script. */
  readonly topics = new Map<string, KnownTopic>();
  /** The producer ids and member ids that the server has given out, with their names in the script. */
  readonly aliases = new Map<number | string, string>();
  readonly #prefix: string;
  readonly #login: Login | undefined;
  readonly #clients: Client[] = [];
  readonly #coordinators = new Map<string, string>();
  #lines: Record<string, string[]> = {};
  #turn = 0;

  constructor({ endpoints }: Server, { name, isSlow }: SessionOptions) {
    this.#prefix = name;
    this.#login = endpoints[0]!.login;
    this.isSlow = isSlow;
    this.nodes = endpoints.map((one) => `${one.host ?? '127.0.0.1'}:${one.port('kafka')}`);
    this.admin = this.newClient('admin');
  }

  get pace(): 'fast' | 'slow' {
    return this.isSlow ? 'slow' : 'fast';
  }

  get view(): View {
    return structuredClone(this.#lines);
  }

  /** All partitions that exist. */
  get partitions(): string[] {
    return [...this.topics].flatMap(([topic, { leaders }]) => leaders.map((_, i) => `${topic}${i}`)).sort();
  }

  note(observer: string, ...lines: string[]): void {
    (this.#lines[observer] ??= []).push(...lines);
  }

  /** For a line whose number of repeats is the broker's choice. */
  noteOnce(observer: string, line: string): void {
    if (!this.#lines[observer]?.includes(line)) this.note(observer, line);
  }

  forgetLines(): void {
    this.#lines = {};
  }

  newClient(id: string): Client {
    const client = new Client(id, this.#login);
    this.#clients.push(client);
    return client;
  }

  /** The server's name for a topic, a group or a transactional id. */
  full(name: string): string {
    return (name === DEAD_LETTER_TOPIC ? 'dlq.' : '') + this.#prefix + name;
  }

  /** Undefined for another script's resource. */
  short(name: string): string | undefined {
    if (name === this.full(DEAD_LETTER_TOPIC)) return DEAD_LETTER_TOPIC;
    return name.startsWith(this.#prefix) ? name.slice(this.#prefix.length) : undefined;
  }

  topicWith(topicId: string): string {
    return [...this.topics].find(([, { id }]) => id === topicId)?.[0] ?? '?';
  }

  alias(id: number | string): string {
    return this.aliases.get(id) ?? (id === -1 || id === '' ? 'nobody' : 'a stranger');
  }

  /** The partitions as a request lists them. */
  byTopic<Entry>(
    partitions: readonly string[],
    entryOf: (partition: number, at: string) => Entry,
  ): { name: string; partitions: Entry[] }[] {
    return groupBy(partitions, topicOf).map(([topic, own]) => ({
      name: this.full(topic),
      partitions: own.map((at) => entryOf(partitionOf(at), at)),
    }));
  }

  /** Each node in turn. */
  anyNode(): string {
    return this.nodes[this.#turn++ % this.nodes.length]!;
  }

  leaderOf(at: string): string {
    return this.topics.get(topicOf(at))?.leaders[partitionOf(at)] ?? this.nodes[0]!;
  }

  /** Of a group, or of a transactional id. */
  async coordinatorOf(name: string): Promise<string> {
    let address = this.#coordinators.get(name);
    if (address === undefined) {
      const request = { key: this.full(name), keyType: name.startsWith('tx') ? 1 : 0 };
      const { host, port } = await this.admin.call(this.anyNode(), 'FindCoordinator', 3, request);
      this.#coordinators.set(name, (address = `${host}:${port}`));
    }
    return address;
  }

  /** Sends a request to the coordinator of a group or a transactional id. */
  async coordinate<Name extends ApiName>(
    [client, key]: readonly [Client, string],
    name: Name,
    version: number,
    body: Sparse<Requests[Name]>,
  ): Promise<Answer<Name>> {
    return client.call(await this.coordinatorOf(key), name, version, body);
  }

  async close(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
  }
}
