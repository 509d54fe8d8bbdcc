import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type Channel, type ConfirmChannel } from 'amqplib';
import type { History } from '../../support/history/history.ts';
import { audit } from '../../support/history/named-history.ts';
import type { Patience } from '../../support/harness/patience.ts';
import { AmqpSession } from '../amqp/session.ts';
import type { Server, Session, SessionOptions, View } from '../suite.ts';
import { EstateBooks } from './books.ts';
import { runCommand, type CommandOptions, type CommandResult } from './command.ts';
import type { Step } from './steps.ts';

const POLL_MS = 50;
const POLLS_MAX = 1200;
const QUIET_MS = 300;

/** The lines of each run's plan. Both of its sessions show them, so that a listed difference can ask for them. */
const plans = new Map<string, readonly string[]>();

/** Builds an estate in a virtual host of RabbitMQ. With `polymq`, it migrates that and goes on there. Otherwise it is the copy that stays. */
export class EstateSession implements Session<Step> {
  readonly #rabbit: Server;
  readonly #polymq: Server | undefined;
  readonly #name: string;
  readonly #vhost: string;
  readonly #amqp: AmqpSession;
  readonly #books: EstateBooks | undefined;
  /** Set if the command has left a backlog in RabbitMQ. */
  #moveRest: (() => Promise<unknown>) | undefined;
  /** What has been taken from `@k`. */
  readonly #taken: string[] = [];
  #server: Server;
  #shovels = 0;
  #seen: View = {};

  constructor(rabbit: Server, polymq: Server | undefined, options: SessionOptions) {
    this.#rabbit = this.#server = rabbit;
    this.#polymq = polymq;
    this.#name = options.name;
    this.#vhost = `${options.name}${polymq ? 'moved' : 'copy'}`;
    this.#amqp = new AmqpSession(rabbit, options, this.#vhost);
    this.#books = this.#amqp.books && new EstateBooks(this.#amqp.books.definitions, this.#named('@'));
  }

  async start(): Promise<this> {
    await manage(this.#rabbit, 'PUT', `vhosts/${this.#vhost}`, {});
    await this.#amqp.start();
    return this;
  }

  async perform(step: Step): Promise<void> {
    this.#seen = {};
    if (step.do === 'put') {
      const path = this.#named(step.path.replace('@user', `${this.#vhost}-user`).replace('$', this.#vhost));
      const body = this.#named(JSON.stringify(step.body)).replaceAll('///$', `///${this.#vhost}`);
      await manage(this.#server, 'PUT', path, JSON.parse(body) as object);
    } else if (step.do === 'own policy') await this.#setOwnPolicy(step);
    else if (step.do === 'shovels') await this.#awaitShovels(step.count);
    else if (step.do === 'migrate') await this.#amqp.reconnect(() => this.#migrate(step));
    else if (step.do === 'fill') await this.#fill(step.count);
    else if (step.do === 'inspect') await this.#inspect();
    else await this.#amqp.perform(step);
    if (step.do === 'migrate') await this.#awaitShovels(this.#shovels);
    this.#books?.performed(step);
  }

  async drain(patience: Patience): Promise<History[]> {
    // The script has ended before its migration.
    if (this.#server === this.#rabbit) return [];
    const [histories] = await Promise.all([this.#amqp.drain(patience), this.#moveRest?.()]);
    const { filled, streamed } = this.#books!;
    const owed = (bodies: readonly string[]) => bodies.map((body) => [body, 'owed'] as const);
    if (filled.length > 0) {
      await this.#takeBacklog();
      histories.push(audit('@k', owed(filled), this.#taken));
    }
    if (streamed !== undefined) histories.push(audit('@log', owed(streamed), await this.#readLog()));
    return histories;
  }

  async observe(): Promise<View> {
    return { ...(await this.#amqp.observe()), ...this.#seen, plan: plans.get(this.#name) ?? [] };
  }

  async close(): Promise<void> {
    plans.delete(this.#name);
    await this.#amqp.close();
    for (const server of new Set([this.#rabbit, this.#server]))
      for (const path of [`vhosts/${this.#vhost}`, `users/${this.#vhost}-user`])
        await manage(server, 'DELETE', path).catch(() => undefined);
  }

  #named(text: string): string {
    return text.replaceAll('@', `${this.#name}-`);
  }

  async #setOwnPolicy({ pattern, definition }: Extract<Step, { do: 'own policy' }>): Promise<void> {
    if (this.#polymq === undefined) return;
    const policies = [{ vhost: this.#vhost, name: 'own', pattern, priority: 9, definition }];
    const answer = await fetch(`${urlOf(this.#polymq, 'api')}/api/v1/migrations/rabbitmq/import`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ definitions: JSON.stringify({ policies }) }),
    });
    if (!answer.ok) throw new Error(await answer.text());
  }

  async #awaitShovels(count: number): Promise<void> {
    this.#shovels = count;
    for (let polls = 0; count > 0; polls++) {
      const all = (await manage(this.#server, 'GET', `shovels/${this.#vhost}`)) as { state: string }[];
      if (all.filter(({ state }) => state === 'running').length >= count) return;
      if (polls >= POLLS_MAX)
        throw new Error(`The shovels of ${this.#vhost} do not run: ${JSON.stringify(all)}`);
      await sleep(POLL_MS);
    }
  }

  /** Does what an operator would: it accepts the risks that the first run names. */
  async #migrate({
    kills = [],
    withoutStatistics = false,
  }: Extract<Step, { do: 'migrate' }>): Promise<Server> {
    if (this.#polymq === undefined) return this.#rabbit;
    const run = (flags: readonly string[], killAt?: CommandOptions['killAt']): Promise<CommandResult> =>
      this.#runCommand({ flags, killAt, withoutStatistics });
    for (const batch of kills) await run(['--queue', this.#named('@k')], batch);
    if (withoutStatistics) {
      const { output, errors } = await run(['--follow'], / forwarding|waiting: RabbitMQ's statistics/);
      if (!output.includes('--accept polling') || output.includes(' forwarding'))
        throw new Error(`The command has followed as if no client polled:\n${output}${errors}`);
    }
    const first = await run([]);
    const [plan = '', rest] = first.output.split('Copied the definitions.');
    if (rest === undefined) throw new Error(`The command has failed:\n${plan}${first.errors}`);
    const named = Array.from((plan + first.errors).matchAll(/\(--accept (\S+)\)$/gm), (match) => match[1]!);
    const accepted = [...new Set(named)].filter((name) => name !== 'polling');
    for (const [, queue] of plan.matchAll(/queue '(\S+)' in vhost \S+ it waits for --accept/g))
      // Some risks end with the backlog, so an empty queue need not fail the command.
      if (!new RegExp(` ${queue} +0 ${first.code === 0 ? '+0 ' : ''}`).test(first.output))
        throw new Error(`${queue} has moved although nobody accepted its risk:\n${first.output}`);
    const runAccepting = () => run(accepted.flatMap((name) => ['--accept', name]));
    const last = accepted.length > 0 ? await runAccepting() : first;
    if (last.code !== 0) this.#moveRest = runAccepting;
    const lines = [...plan.split('\n'), ...last.errors.split('\n')];
    plans.set(
      this.#name,
      lines.map((line) => line.replaceAll(`${this.#name}-`, '@')),
    );
    if (last.code !== 0)
      this.#seen = { command: last.errors.replaceAll(`${this.#name}-`, '@').trim().split('\n') };
    return (this.#server = this.#polymq);
  }

  /** The scripts have no AMQP 1.0 client. */
  #runCommand({ flags, ...options }: Omit<CommandOptions, 'source' | 'api'>): Promise<CommandResult> {
    const amqp = urlOf(this.#rabbit, 'amqp').replace('http', 'amqp');
    return runCommand({
      ...options,
      source: urlOf(this.#rabbit, 'amqp-management'),
      api: urlOf(this.#polymq!, 'api'),
      flags: ['--apply', '--amqp', amqp, '--vhost', this.#vhost, '--accept', 'amqp-1.0', ...flags],
    });
  }

  async #fill(count: number): Promise<void> {
    await this.#asUser('guest:guest', async (channel) => {
      for (let at = 0; at < count; at++)
        channel.sendToQueue(this.#named('@k'), Buffer.from(`k${at}`), { persistent: true });
      await channel.waitForConfirms();
      return [];
    });
  }

  async #inspect(): Promise<void> {
    const user = `${this.#vhost}-user:secret`;
    // A purge needs the right to read, which is checked before the queue is looked up.
    const purge = (queue: string) =>
      this.#asUser(user, async (channel) => [JSON.stringify(await channel.purgeQueue(this.#named(queue)))]);
    this.#seen = {
      'backlog @k': await this.#takeBacklog(),
      'stream @log': await this.#readLog(),
      'exchange @xr': await this.#asUser('guest:guest', async (channel) => {
        await channel.checkExchange(this.#named('@xr'));
        return ['exists'];
      }),
      user: [...(await purge('@none-p0')), ...(await purge('@none-p1'))],
    };
  }

  async #takeBacklog(): Promise<string[]> {
    const bodies = await this.#asUser('guest:guest', (channel) => takeOnce(channel, this.#named('@k')));
    this.#taken.push(...bodies);
    return bodies;
  }

  #readLog(): Promise<string[]> {
    return this.#asUser('guest:guest', (channel) => readStream(channel, this.#named('@log')));
  }

  async #asUser(login: string, job: (channel: ConfirmChannel) => Promise<string[]>): Promise<string[]> {
    const url = `${urlOf(this.#server, 'amqp').replace('http://', `amqp://${login}@`)}/${this.#vhost}`;
    const connection = await connect(url).catch(() => undefined);
    if (connection === undefined) return ['no login'];
    const channel = (await connection.createConfirmChannel()).on('error', () => undefined);
    return job(channel)
      .catch((error: unknown) => [`closed with ${String((error as { code?: number }).code)}`])
      .finally(() => connection.close());
  }
}

/** A kill can repeat messages. */
async function takeOnce(channel: Channel, queue: string): Promise<string[]> {
  const bodies = new Set<string>();
  for (let one; (one = await channel.get(queue, { noAck: true }));) bodies.add(String(one.content));
  return [...bodies];
}

async function readStream(channel: Channel, queue: string): Promise<string[]> {
  const bodies: string[] = [];
  await channel.prefetch(1000);
  await channel.consume(queue, (one) => bodies.push(String(one?.content)), {
    arguments: { 'x-stream-offset': 'first' },
  });
  // The script has just published to it.
  for (let polls = 0; bodies.length === 0 && polls < POLLS_MAX; polls++) await sleep(POLL_MS);
  for (let seen = 0; seen < bodies.length;) {
    seen = bodies.length;
    await sleep(QUIET_MS);
  }
  return bodies;
}

function urlOf({ endpoints: [endpoint] }: Server, listener: 'amqp' | 'amqp-management' | 'api'): string {
  return `http://${endpoint!.host ?? '127.0.0.1'}:${endpoint!.port(listener)}`;
}

async function manage(server: Server, method: string, path: string, body?: object): Promise<unknown> {
  const answer = await fetch(`${urlOf(server, 'amqp-management')}/api/${path}`, {
    method,
    headers: { authorization: `Basic ${btoa('guest:guest')}`, 'content-type': 'application/json' },
    body: body ? JSON.stringify(body) : null,
  });
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${method} ${path}: ${answer.status} ${text}`);
  return text === '' ? undefined : JSON.parse(text);
}
