import { setTimeout as sleep } from 'node:timers/promises';
import { basicAuthorization } from '../../explorer/variations/start.ts';
import type { Endpoint } from '../../support/uniform-clients/client.ts';
import type { History } from '../../support/history/history.ts';
import { Patience } from '../../support/harness/patience.ts';
import { describeMethod } from '../../support/protocol-helpers/amqp-texts.ts';
import type { Server, Session, SessionOptions, View } from '../suite.ts';
import { Books } from './books/books.ts';
import { ClientChannel, noteRelease, type Recorder, type Situation } from './client-channel.ts';
import { Connection, type Channel } from './client.ts';
import { declareArgs, send, type Command } from './commands.ts';
import { CHANNELS, connectionOf, SHORT_TTL_MS, type Step, type StepOf } from './steps.ts';

/** After this many round trips without its confirm, a publish is shown as unconfirmed. */
const CONFIRM_POLLS_MAX = 2000;
/** In a slow replay, it takes the place of `SHORT_TTL_MS`, within which a busy server may not finish a burst. */
const SLOW_TTL_MS = 200;
const POLL_MS = 10;
/** After this time, the view shows a queue that the server should have deleted by itself. */
const DELETION_MS = 20_000;
const SHORT_TTL = new RegExp(`(ttl|expiration)":(0|${SHORT_TTL_MS})\\b`, 'g');

export class AmqpSession implements Session<Step>, Recorder {
  step = 0;
  readonly books: Books | undefined;
  #endpoints: readonly Endpoint[];
  readonly #authorization: string;
  readonly #vhost: string;
  readonly #prefix: string;
  readonly #isSlow: boolean;
  readonly #connections = new Map<number, Connection>();
  readonly #channels = new Map<number, ClientChannel>();
  /** The queues that are counted after each step, with the channel that asks for each. */
  readonly #watched = new Map<string, { connection: number; channel?: Channel }>();
  readonly #created = new Set<string>();
  readonly #policies = new Set<string>();
  readonly #situations = new Set<string>();
  readonly #deletions = new Map<string, number>();
  #view: Record<string, string[]> = {};
  #hasShortTtl = false;

  constructor({ endpoints, operator }: Server, { name, isSlow, keepsBooks }: SessionOptions, vhost = '/') {
    this.#authorization = basicAuthorization(operator);
    this.#vhost = vhost;
    this.#endpoints = endpoints;
    this.#prefix = `${name}-`;
    this.#isSlow = isSlow;
    this.books = keepsBooks ? new Books(this.#prefix) : undefined;
  }

  record(observer: string, line: string): void {
    (this.#view[observer.replaceAll(this.#prefix, '@')] ??= []).push(line.replaceAll(this.#prefix, '@'));
  }

  note(queue: string, situation: Situation): void {
    this.#situations.add(`${queue.replace(this.#prefix, '@')}: ${situation}`);
  }

  deletedAt(queue: string): number {
    return this.#deletions.get(queue) ?? 0;
  }

  async perform(given: Step): Promise<void> {
    const json = JSON.stringify(given);
    const ttlMs = this.#isSlow ? SLOW_TTL_MS : SHORT_TTL_MS;
    const timed = json.replace(SHORT_TTL, (text) => text.replace(String(SHORT_TTL_MS), String(ttlMs)));
    const step = JSON.parse(timed.replaceAll('@', this.#prefix)) as Step;
    this.step++;
    this.books?.nextStep();
    this.#view = {};
    this.#hasShortTtl ||= json.search(SHORT_TTL) >= 0;
    if (step.do === 'policy') await this.#setPolicy(step);
    else if (step.do === 'disconnect') {
      this.#noteEnd(connectionOf(step.channel));
      await this.#connections.get(connectionOf(step.channel))?.close(!!step.abruptly);
    } else if (step.do === 'close') {
      noteRelease(this, this.#channels.get(step.channel)?.unsettled ?? [], 'mixed close');
      await this.#channels.get(step.channel)?.channel.close();
    } else if (step.do === 'open') await this.#channel(step.channel, step.transactional ? 'tx' : 'plain');
    else if (step.do === 'work') await this.#work(step);
    else await this.#command(step);
    for (const queue of this.books?.flush() ?? []) await this.#awaitDeletion(queue);
    // Whatever can expire does so before the next step, also after one round through a dead-letter queue.
    if (this.#hasShortTtl) await sleep(3 * ttlMs);
  }

  async observe(): Promise<View> {
    const counts = await Promise.all([...this.#watched.keys()].map((name) => this.#count(name)));
    const consuming = [...this.#channels.values()].filter(({ consumers }) => consumers.size > 0);
    await Promise.all(consuming.map(({ channel }) => channel.sync()));
    const names = [...this.#watched.keys()].map((name) => `queue ${name.replace(this.#prefix, '@')}`);
    return {
      ...structuredClone(this.#view),
      situations: [...this.#situations].sort(),
      ...Object.fromEntries(names.map((name, i) => [name, counts[i] ?? []])),
    };
  }

  async drain(patience: Patience): Promise<History[]> {
    const books = this.books!;
    const readers = new Map<string, Channel>();
    const isEmpty = async (): Promise<boolean> => {
      const lines = Object.values(await this.observe()).flat();
      await Promise.all([...readers.values()].map((channel) => channel.sync()));
      books.flush();
      return books.history.missing.length === 0 && !lines.some((line) => /^[1-9]\d* ready$/.test(line));
    };
    // A queue with an exclusive consumer refuses a reader until that has gone.
    const read = async (): Promise<void> => {
      for (const { name, owner = -1 } of books.definitions.queues.values()) {
        if (readers.get(name)?.isOpen) continue;
        const reader = new ClientChannel('drain', await (await this.#connection(owner)).openChannel(), this);
        readers.set(name, reader.channel);
        await this.#send(reader, { do: 'consume', channel: 0, queue: name, tag: 'drain', noAck: true });
      }
    };
    const clients = [...this.#channels.values()];
    if ((await isEmpty()) && clients.every(({ unsettled }) => unsettled.length === 0)) return [books.history];
    books.nextStep();
    books.isQuiet = true;
    // The readers come first, so that no auto-delete queue ends, and no limit drops what the channels requeue.
    await read();
    await isEmpty();
    // Otherwise a message could pass from one closing channel to the next, and reach its delivery limit within this step.
    for (const client of clients.filter(({ channel }) => channel.isOpen))
      for (const tag of [...client.consumers.keys()])
        await this.#send(client, { do: 'cancel', channel: 0, tag });
    for (const { channel } of clients) await channel.close();
    books.flush();
    await read();
    while (!(await isEmpty()) && !patience.isOver) await Promise.all([read(), sleep(POLL_MS)]);
    return [books.history];
  }

  async close(): Promise<void> {
    for (const connection of this.#connections.values()) await connection.close(false);
    const client = new ClientChannel('', await (await this.#connection(0)).openChannel(), this);
    for (const name of this.#created)
      await send(client, { do: 'delete', channel: 0, name }, this.#isExchange);
    await client.channel.connection.close(false);
    for (const path of this.#policies) await this.#manage('DELETE', path);
  }

  readonly #isExchange = (name: string): boolean => name.startsWith(`${this.#prefix}x`);

  #send(client: ClientChannel, step: Command): ReturnType<typeof send> {
    const agreed = this.books?.sending(step, client.channel);
    return send(client, step, this.#isExchange)?.then((answer) => {
      if (answer) agreed?.();
      return answer;
    });
  }

  /** The books must know whether the next step still meets the queue. */
  async #awaitDeletion(name: string): Promise<void> {
    const patience = new Patience(DELETION_MS);
    while (!patience.isOver) {
      const channel = await (await this.#connection(-1)).openChannel();
      const codes: number[] = [];
      channel.onEvent = (method) => method.name === 'channel.close' && codes.push(method.args.replyCode);
      await channel.call('queue.declare', { ...declareArgs({ name }), passive: true });
      await channel.close();
      if (codes.includes(404)) return;
      await sleep(POLL_MS);
    }
  }

  async #command(step: Command): Promise<void> {
    const client = step.do === 'settle' ? this.#holder(step.channel) : await this.#channel(step.channel);
    if (client === undefined) return;
    if (step.do === 'publish') for (const { body } of step.messages) client.notePublish(body);
    const { socket } = client.channel.connection.raw;
    socket.cork();
    const answering = this.#send(client, step);
    socket.uncork();
    const answer = await answering;
    if (answer) client.record(describeMethod(answer[0]));
    if (answer && (step.do === 'queue' || step.do === 'exchange')) this.#created.add(step.name);
    if (answer && step.do === 'delete') this.#deletions.set(step.name, this.step);
    if (answer && step.do === 'qos') client.setSharedPrefetch(step.global ? step.count : 0);
    client.noteSharing();
    // Only its own connection may ask for an exclusive queue.
    if (answer && step.do === 'queue')
      this.#watched.set(step.name, { connection: step.exclusive ? connectionOf(step.channel) : -1 });
    if (answering === undefined) await client.channel.sync();
    for (let polls = 0; client.unconfirmed > 0 && polls < CONFIRM_POLLS_MAX; polls++) await sleep(2);
  }

  async #work({ channel: number, queues, prefetch, global }: StepOf<'work'>): Promise<void> {
    const channel = await (await this.#connection(connectionOf(number))).openChannel();
    const worker = new ClientChannel('worker', channel, this);
    worker.isWorker = true;
    await channel.call('basic.qos', { prefetchSize: 0, prefetchCount: prefetch, global: !!global });
    for (const [i, queue] of queues.entries())
      await this.#send(worker, { do: 'consume', channel: number, queue, tag: `worker${i}` });
    // No message is acknowledged before all consumers have started, because a refusal would end the work at any point.
    worker.acknowledgeAll();
    const progress = (): string => JSON.stringify(this.#view);
    for (let quiet = 0, seen = ''; channel.isOpen && quiet < (this.#isSlow ? 40 : 8); seen = progress()) {
      await Promise.all([sleep(5), ...queues.map((name) => this.#count(name))]);
      await channel.sync();
      quiet = seen === progress() ? quiet + 1 : 0;
    }
    await channel.close();
  }

  /** A connection's channels end one after the other, in any order. */
  #noteEnd(connection: number): void {
    this.books?.disconnected(connection);
    const ending = [...this.#channels].flatMap(([number, { unsettled }]) =>
      connectionOf(number) === connection && unsettled.length > 0 ? [unsettled] : [],
    );
    noteRelease(this, ending.flat(), ending.length > 1 ? 'mixed requeue' : 'mixed close');
  }

  #holder(first: number): ClientChannel | undefined {
    return Array.from({ length: CHANNELS }, (_, i) => this.#channels.get((first + i) % CHANNELS)).find(
      (client) => client?.channel.isOpen && client.held.length > 0,
    );
  }

  async #connection(number: number): Promise<Connection> {
    const known = this.#connections.get(number);
    if (known?.control.isOpen) return known;
    const endpoint = this.#endpoints.at(number % this.#endpoints.length)!;
    const connection = await Connection.open(endpoint, this.#vhost, (reason) => {
      this.#noteEnd(number);
      this.record(`connection ${number}`, reason);
    });
    this.#connections.set(number, connection);
    return connection;
  }

  async #channel(number: number, mode: 'confirm' | 'tx' | 'plain' = 'confirm'): Promise<ClientChannel> {
    const known = this.#channels.get(number);
    if (known?.channel.isOpen) return known;
    const channel = await (await this.#connection(connectionOf(number))).openChannel();
    const client = new ClientChannel(`channel ${number}`, channel, this);
    this.#channels.set(number, client);
    client.hasConfirms = mode === 'confirm';
    client.isTransactional = mode === 'tx';
    if (client.hasConfirms) await channel.call('confirm.select', { nowait: false });
    if (client.isTransactional) await channel.call('tx.select', {});
    if (client.isTransactional) this.books?.sending({ do: 'open', channel: number }, channel);
    return client;
  }

  /** The numbers of ready messages and of consumers. There is no line for a queue that is gone. */
  async #count(name: string): Promise<string[]> {
    const watch = this.#watched.get(name);
    const connection = watch && this.#connections.get(watch.connection);
    if (watch === undefined || watch.channel?.isOpen === false || !connection?.control.isOpen) return [];
    watch.channel ??= await connection.openChannel();
    const [answer] =
      (await watch.channel.call('queue.declare', { ...declareArgs({ name }), passive: true })) ?? [];
    return answer?.name === 'queue.declare-ok'
      ? [`${answer.args.messageCount} ready`, `${answer.args.consumerCount} consumers`]
      : [];
  }

  async #setPolicy(step: StepOf<'policy'>): Promise<void> {
    const { name, definition, operator } = step;
    const agreed = this.books?.sending(step);
    const path = `${operator ? 'operator-policies' : 'policies'}/${encodeURIComponent(this.#vhost)}/${name}`;
    const body = {
      pattern: `^${name}$`,
      definition,
      'apply-to': this.#isExchange(name) ? 'exchanges' : 'queues',
    };
    this.#policies.add(path);
    const status = await (definition ? this.#manage('PUT', path, body) : this.#manage('DELETE', path));
    if (status < 300) agreed?.();
    this.record('management API', String(status));
  }

  async #manage(method: string, path: string, body?: object): Promise<number> {
    const endpoint = this.#endpoints[this.step % this.#endpoints.length]!;
    const response = await fetch(
      `http://${endpoint.host ?? '127.0.0.1'}:${endpoint.port('amqp-management')}/api/${path}`,
      {
        method,
        headers: { authorization: this.#authorization, 'content-type': 'application/json' },
        body: body ? JSON.stringify(body) : null,
      },
    );
    await response.arrayBuffer();
    return response.status;
  }

  /** Closes every connection, and goes on with the same resources on the server that `between` resolves with. */
  async reconnect(between: () => Promise<Server>): Promise<void> {
    this.step++;
    this.#view = {};
    await this.#connections.get(-1)?.close(false);
    this.#endpoints = (await between()).endpoints;
    for (const [name, { connection }] of this.#watched) this.#watched.set(name, { connection });
    await this.start();
  }

  /** Opens the connection that counts the queues. */
  async start(): Promise<this> {
    await this.#connection(-1);
    return this;
  }
}
