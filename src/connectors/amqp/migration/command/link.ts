import { setTimeout } from 'node:timers/promises';
import type { Channel, ChannelModel } from 'amqplib';
import { describeError } from '../../../../core/errors.ts';
import { SHOVEL_LIMITS } from '../../shovels/limits.ts';
import { keepPropertiesRaw } from '../../shovels/raw-properties.ts';
import { connectRemote, type RemoteLogin } from '../../shovels/remote-connection.ts';
import { MIGRATION_LIMITS } from '../limits.ts';
import { EXCLUSIVE, OWN_PREFIX } from './own-queues.ts';

const RESOURCE_LOCKED = 405;

/** The connection to one virtual host of RabbitMQ, which is opened again when it is needed. An error closes a channel, so each job borrows one. */
export class Link {
  /** How often the connection has ended. */
  breaks = 0;
  /** Why RabbitMQ has not given an exclusive link its lock. */
  lockRefusal: string | undefined;
  readonly #login: RemoteLogin;
  readonly #isExclusive: boolean;
  readonly #open = new Set<Channel>();
  readonly #idle = new Set<Channel>();
  #cut = new AbortController();
  #model: Promise<ChannelModel> | undefined;

  /** An exclusive link keeps other commands out of its virtual host, because two would reorder and double messages. */
  constructor(login: RemoteLogin, isExclusive: boolean) {
    this.#isExclusive = isExclusive;
    this.#login = login;
  }

  get isInUse(): boolean {
    return this.#model !== undefined;
  }

  connect(): Promise<ChannelModel> {
    return (this.#model ??= this.#connect());
  }

  async borrow(): Promise<Channel> {
    const [idle] = this.#idle;
    if (idle !== undefined) {
      this.#idle.delete(idle);
      return idle;
    }
    const channel = await (await this.connect()).createChannel();
    this.#open.add(channel);
    return channel
      .on('error', () => undefined)
      .on('close', () => {
        this.#open.delete(channel);
        this.#idle.delete(channel);
      });
  }

  release(channel: Channel): void {
    if (this.isOpen(channel)) this.#idle.add(channel);
  }

  isOpen(channel: Channel): boolean {
    return this.#open.has(channel);
  }

  async use<T>(job: (channel: Channel) => Promise<T>): Promise<T> {
    const channel = await this.borrow();
    return job(channel).finally(() => this.release(channel));
  }

  /** Like `use`, but resolves with undefined if the job's queue or exchange does not exist. */
  useIfFound<T>(job: (channel: Channel) => Promise<T>): Promise<T | undefined> {
    return this.use(job).catch((caught: unknown) => {
      if ((caught as { code?: unknown }).code === 404) return undefined;
      throw caught;
    });
  }

  /** The channels close first, because the connection's close would overtake their acknowledgements. */
  async close(): Promise<void> {
    const closing = Promise.allSettled(Array.from(this.#open, async (channel) => channel.close()))
      .then(async () => (await this.#model)?.close())
      .catch(() => undefined);
    await Promise.race([closing, setTimeout(SHOVEL_LIMITS.stopStepMs)]);
    this.#cut.abort();
  }

  async #connect(): Promise<ChannelModel> {
    const { remote, vhost } = this.#login;
    this.#cut.abort();
    this.#cut = new AbortController();
    try {
      const model = await connectRemote(this.#login, this.#cut.signal);
      keepPropertiesRaw(model);
      model.on('error', () => undefined);
      if (this.#isExclusive) this.lockRefusal = await lock(model);
      return model.once('close', () => {
        this.breaks++;
        this.#model = undefined;
      });
    } catch (caught) {
      this.#cut.abort();
      // Until then, the other queues get the same failure at once.
      void setTimeout(MIGRATION_LIMITS.retryMs).then(() => (this.#model = undefined));
      const reason = describeError(caught).includes('ConnectionOpenOk')
        ? `RabbitMQ refused it. Give '${remote.user}' all permissions there`
        : describeError(caught);
      throw new Error(`cannot open vhost '${vhost}' at ${remote.host}:${remote.port}: ${reason}`, {
        cause: caught,
      });
    }
  }
}

/** RabbitMQ takes a moment to notice that an earlier command was killed. Resolves with any other refusal, such as a limit on queues. */
async function lock(model: ChannelModel): Promise<string | undefined> {
  for (let attempt = 1; ; attempt++) {
    const channel = (await model.createChannel()).on('error', () => undefined);
    try {
      await channel.assertQueue(`${OWN_PREFIX}lock`, EXCLUSIVE);
      await channel.close();
      return undefined;
    } catch (caught) {
      if ((caught as { code?: unknown }).code !== RESOURCE_LOCKED) return describeError(caught);
    }
    if (attempt >= MIGRATION_LIMITS.attempts)
      throw new Error(
        'another `polymq migrate` is working on it. Stop that, or wait until RabbitMQ has closed its connection',
      );
    await setTimeout(MIGRATION_LIMITS.retryMs);
  }
}
