import type { Replies } from 'amqplib';
import { stringifyExactJson } from '../../../../base/exact-json.js';
import { SystemIds } from '../../../../base/ids.js';
import { BrokerError } from '../../../../core/errors.js';
import type { MigrationRun } from '../../../kit/migration.js';
import { readText } from '../../management/definitions/entries.js';
import { QUEUE_TYPES } from '../../mapping/queue-type.js';
import { reasonOf } from '../../shovels/session.js';
import type { RemoteBroker } from '../../shovels/uri.js';
import { resourceKey } from '../../topology/records.js';
import { labelOf, type Answers, type CallStep, type QueueName, type Subscriber } from '../steps.js';
import { CATCH_PREFIX, CatchQueue, catchQueueName } from './catch-queue.js';
import { describeRevoked, entryTexts, partsOf, selectDefinitions, type Definitions } from './definitions.js';
import { Link } from './link.js';
import type { Endpoints, Move } from './move.js';
import { QueueMove } from './queue-move.js';
import { SourceApi, type Overview, type SourceQueue } from './source-api.js';
import { StreamCopy } from './stream-copy.js';
import { PROXY_PREFIX } from './proxy-queues.js';
import { isObject } from '../../../../base/json.js';

export type Plan = Answers['plan'] & {
  readonly revoked: readonly string[];
  readonly definitions: Definitions;
  readonly queues: readonly SourceQueue[];
};

/** What RabbitMQ has now. */
export interface Survey {
  readonly queues: readonly SourceQueue[];
  readonly clients: readonly string[];
  readonly delayed: number;
}

export function keyOf({ vhost, name }: QueueName): string {
  return resourceKey(vhost, name);
}

/** The connections to both brokers, and the queues that move between them. */
export class Migration implements Endpoints {
  readonly source: string;
  readonly title: string;
  readonly clock: Endpoints['clock'];
  readonly call: CallStep;
  /** Both by `keyOf`. `staying` says why a queue does not move. */
  readonly moves = new Map<string, Move>();
  readonly staying = new Map<string, string>();
  readonly #api: SourceApi;
  readonly #overview: Overview;
  readonly #remote: RemoteBroker;
  readonly #name = `polymq migrate ${new SystemIds().uuid()}`;
  readonly #links = new Map<string, Link>();
  readonly #imported = new Set<string>();
  /** The queues of the last survey, by `keyOf`. */
  #present = new Map<string, SourceQueue>();
  #catchQueues = new Set<string>();
  #hasDelayedExchange = false;

  static async open(run: MigrationRun): Promise<Migration> {
    const api = new SourceApi(run.source, run.environment);
    const overview = await api.overview();
    return new Migration(run, api, overview, (await api.clusterId()) ?? overview.cluster_name);
  }

  private constructor(run: MigrationRun, api: SourceApi, overview: Overview, source: string) {
    this.source = source;
    this.title = `RabbitMQ ${overview.rabbitmq_version} at ${api.shown}`;
    this.clock = run.clock;
    this.call = ((step, request) => run.call(step, request)) as CallStep;
    this.#api = api;
    this.#overview = overview;
    this.#remote = api.amqpAddress(run.options['amqp'] as string | undefined, overview);
  }

  linkTo(vhost: string): Link {
    const link =
      this.#links.get(vhost) ?? new Link({ remote: this.#remote, vhost, name: this.#name, allowed: '*' });
    this.#links.set(vhost, link);
    return link;
  }

  /** Whether a queue in Polymq gets nothing from RabbitMQ unless it has a proxy queue there. */
  needsProxy(queue: QueueName): boolean {
    const key = keyOf(queue);
    return this.#links.has(queue.vhost) && !(this.moves.has(key) && this.#present.has(key));
  }

  missingBindings(subscribers: readonly Subscriber[]): Promise<readonly string[]> {
    return describeMissingBindings(this.#api, subscribers);
  }

  async survey(): Promise<Survey> {
    const clients = await this.#clients();
    const delayed = this.#hasDelayedExchange ? await this.#api.delayedMessages() : 0;
    const all = await this.#api.queues();
    this.#catchQueues = new Set(all.filter(({ name }) => name.startsWith(CATCH_PREFIX)).map(keyOf));
    const queues = all.filter(
      ({ exclusive, name }) => !name.startsWith(exclusive ? PROXY_PREFIX : CATCH_PREFIX),
    );
    this.#present = new Map(queues.map((one) => [keyOf(one), one]));
    return { queues, clients, delayed };
  }

  /** The queues that can move and have no move yet. */
  async newQueues({ queues }: Survey): Promise<readonly SourceQueue[]> {
    const found: SourceQueue[] = [];
    this.staying.clear();
    for (const queue of queues.filter((one) => !this.moves.has(keyOf(one)))) {
      const reason = await this.#whyStaying(queue);
      if (reason === undefined) found.push({ ...queue, messages: await this.#backlogOf(queue) });
      else this.staying.set(keyOf(queue), reason);
    }
    return found;
  }

  /** Plans the move of these queues, and of the definitions that are not imported yet. It changes nothing. */
  async plan(queues: readonly SourceQueue[]): Promise<Plan> {
    const byKey = new Map([...this.#present].filter(([key]) => !this.staying.has(key)));
    const file = await this.#api.definitions();
    const { definitions, skipped } = selectDefinitions(file, byKey, this.#imported);
    const unreachable: string[] = [];
    for (const vhost of new Set(queues.map((one) => one.vhost)))
      await this.#checkLink(vhost).catch((caught: unknown) => unreachable.push(reasonOf(caught)));
    const answer = await this.call('plan', {
      definitions: stringifyExactJson(definitions),
      connection: this.#name,
      address: `${this.#remote.host}:${this.#remote.port}`,
    });
    const conflicts = [...unreachable, ...answer.conflicts];
    const revoked = describeRevoked(file, answer.migrated ?? []);
    return { ...answer, conflicts, revoked, skipped: [...skipped, ...answer.skipped], definitions, queues };
  }

  async apply({ definitions, queues, conflicts }: Plan): Promise<void> {
    if (conflicts.length > 0)
      throw new BrokerError(
        'precondition',
        `Cannot copy RabbitMQ's new definitions: ${conflicts.join('; ')}`,
      );
    for (const part of partsOf(definitions)) await this.call('import', { definitions: part });
    for (const text of entryTexts(definitions)) this.#imported.add(text);
    for (const vhost of definitions.vhosts) this.linkTo(readText(vhost, 'name'));
    this.#hasDelayedExchange ||= definitions.exchanges.some(({ type }) => type === 'x-delayed-message');
    for (const queue of queues) {
      const from = {
        queue: queue.name,
        isAutoDelete: queue.auto_delete,
        catchQueue: this.#catchQueueOf(queue),
      };
      this.moves.set(
        keyOf(queue),
        queue.type === 'stream' ? new StreamCopy(this, queue) : new QueueMove(this, queue, from),
      );
    }
  }

  /** Removes what the command has added to RabbitMQ, and resolves with what has to stay. */
  async cleanUp(): Promise<readonly string[]> {
    const left: string[] = [];
    for (const move of this.moves.values())
      if (move instanceof QueueMove)
        await move
          .cleanUp()
          .catch((caught: unknown) =>
            left.push(
              `'${catchQueueName(move.target.name)}' stays in RabbitMQ for ${labelOf(move.target)}: ${reasonOf(caught)}`,
            ),
          );
    return left;
  }

  async close(): Promise<void> {
    await Promise.all(Array.from(this.#links.values(), (link) => link.close()));
  }

  #catchQueueOf(queue: SourceQueue): CatchQueue | undefined {
    if (queue.type !== 'quorum') return undefined;
    const exists = this.#catchQueues.has(resourceKey(queue.vhost, catchQueueName(queue.name)));
    return new CatchQueue(this.#api, this.linkTo(queue.vhost), queue, exists);
  }

  /** A line for each kind of client. In each virtual host, one connection may be the command's own. */
  async #clients(): Promise<readonly string[]> {
    const all = await this.#api.connections();
    const own = [...this.#links].flatMap(([vhost, { isInUse }]) => {
      const similar = all.filter((one) => isInUse && one.vhost === vhost && one.user === this.#remote.user);
      return (
        similar.find((one) => one.client_properties.connection_name === this.#name) ??
        similar.find(({ protocol }) => protocol === '') ??
        []
      );
    });
    const lines = all
      .filter((one) => !own.includes(one))
      .map(
        ({ user, name, vhost, client_properties: { connection_name: title } }) =>
          `${user} at ${name.replace(/:\d+ -> .*/, '')}${title && ` (${title})`}, vhost '${vhost}'`,
      );
    return [...new Set(lines)].sort();
  }

  /** The management API has an old count for a quorum queue, and none for a stream. */
  async #backlogOf(queue: SourceQueue): Promise<number | undefined> {
    const counts = queue.type === 'classic' ? undefined : await this.#count(queue);
    return counts === undefined ? queue.messages : counts.messageCount + (queue.messages_unacknowledged ?? 0);
  }

  /** Undefined if the question fails. The plan then says why. */
  #count({ vhost, name }: QueueName): Promise<Replies.AssertQueue | undefined> {
    return this.linkTo(vhost)
      .use((channel) => channel.checkQueue(name))
      .catch(() => undefined);
  }

  async #checkLink(vhost: string): Promise<void> {
    const { connection } = await this.linkTo(vhost).connect();
    const expected = this.#overview.cluster_name;
    const { cluster_name: name = expected } = connection.serverProperties as { cluster_name?: string };
    if (name !== expected)
      throw new Error(
        `the AMQP address leads to the broker '${name}', and the URL to '${expected}'. Give the right one with --amqp`,
      );
  }

  async #whyStaying({
    vhost,
    name,
    type,
    exclusive,
    auto_delete,
    messages,
  }: SourceQueue): Promise<string | undefined> {
    if (exclusive) return 'it is exclusive to a client of RabbitMQ';
    if (name.startsWith('amq.')) return 'RabbitMQ has named it, so no client can declare it in Polymq';
    if (!QUEUE_TYPES.some((known) => known === type)) return `Polymq has no queues of the type ${type}`;
    if (!auto_delete) return undefined;
    // A copy of a subscriber's queue would never get a consumer, and so never be deleted.
    const isSubscription = messages === 0 || ((await this.#count({ vhost, name }))?.consumerCount ?? 0) > 0;
    return isSubscription
      ? 'it is an auto-delete queue that is empty or has a consumer in RabbitMQ'
      : undefined;
  }
}

/** A warning for each of these bindings that RabbitMQ lacks although it has the exchange. */
async function describeMissingBindings(
  api: SourceApi,
  subscribers: readonly Subscriber[],
): Promise<readonly string[]> {
  if (subscribers.length === 0) return [];
  const exchanges = new Set((await api.exchanges()).map(({ vhost, name }) => resourceKey(vhost, name)));
  const present = new Set(
    (await api.bindings()).map((one) =>
      bindingId(
        [one.vhost, one.source, one.routing_key, one.destination_type, one.destination],
        one.arguments,
      ),
    ),
  );
  return subscribers.flatMap(({ vhost, name, label, bindings }) =>
    bindings.flatMap(({ exchange, key, toExchange, arguments: given }) => {
      const destination = toExchange === undefined ? ['queue', name] : ['exchange', toExchange];
      const id = bindingId([vhost, exchange, key, ...destination], given);
      if (present.has(id) || !exchanges.has(resourceKey(vhost, exchange))) return [];
      const to = toExchange === undefined ? '' : ` to exchange '${toExchange}'`;
      return `Not forwarded to ${label}: RabbitMQ lacks the binding '${key}' from exchange '${exchange}'${to}. It takes effect when the publishers have moved.`;
    }),
  );
}

function bindingId(names: readonly string[], given: unknown): string {
  const entries = Object.entries(isObject(given) ? given : {});
  return JSON.stringify([names, entries.sort(([a], [b]) => (a < b ? -1 : 1))]);
}
