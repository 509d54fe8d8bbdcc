import { describeError } from '../../../../core/errors.ts';
import { SystemIds } from '../../../../base/ids.ts';
import type { MigrationRun } from '../../../kit/migration.ts';
import { readText } from '../../management/definitions/entries.ts';
import type { RemoteBroker } from '../../shovels/uri.ts';
import { MIGRATION_LIMITS } from '../limits.ts';
import { checkedCall } from './answers.ts';
import { keyOf, labelOf, type CallStep, type QueueName, type QueueUsage } from '../steps.ts';
import { ConsumerWatch } from './consumer-watch.ts';
import { DeliveryGuard } from './delivery-guard.ts';
import { Link } from './link.ts';
import type { Endpoints, Move } from './move.ts';
import { CATCH_PREFIX, isOwnQueue, ownQueueName } from './own-queues.ts';
import { lastDeliveryRisk, POLLING_RISK } from './plan/findings.ts';
import { localEndOf } from './plan/shovels.ts';
import { Planner, type Plan } from './plan/planner.ts';
import { PollCounts } from './poll-counts.ts';
import { QueueMove } from './queue-move.ts';
import { Selection } from './selection.ts';
import { SourceApi, type Overview } from './source-api.ts';
import type { SourceQueue } from './source-fields.ts';
import { StreamCopy } from './stream-copy.ts';
import { describeClients, whyStaying, type Survey } from './survey.ts';

/** The connections to both brokers, and the queues that move between them. */
export class Migration implements Endpoints {
  readonly source: string;
  readonly title: string;
  readonly clock: Endpoints['clock'];
  readonly call: CallStep;
  readonly api: SourceApi;
  readonly selection: Selection;
  /** By `keyOf`. */
  readonly moves = new Map<string, Move>();
  /** Of the selected queues in Polymq, by `keyOf`, as of the last survey. */
  readonly usage = new Map<string, QueueUsage>();
  /** The virtual hosts whose definitions have been copied. */
  readonly vhosts: string[] = [];
  /** Whether applications are still being moved. */
  isFollowing: boolean;
  /** The last one. */
  survey!: Survey;
  readonly #overview: Overview;
  readonly #remote: RemoteBroker;
  readonly #planner: Planner;
  readonly #polls: PollCounts;
  readonly #isApplying: boolean;
  readonly #name = `polymq migrate ${new SystemIds().uuid()}`;
  readonly #links = new Map<string, Link>();
  /** The last one that was applied. */
  #plan: Plan | undefined;

  static async open(run: MigrationRun): Promise<Migration> {
    const api = new SourceApi(run.source, run.environment);
    const overview = await api.overview();
    const migration = new Migration(run, api, overview, (await api.clusterId()) ?? overview.cluster_name);
    migration.selection.requireMatches(await api.vhosts(), await api.queues());
    return migration;
  }

  private constructor(run: MigrationRun, api: SourceApi, overview: Overview, source: string) {
    this.source = source;
    this.title = `RabbitMQ ${overview.rabbitmq_version} at ${api.shown}`;
    this.clock = run.clock;
    this.call = checkedCall(run);
    this.selection = new Selection(run.options);
    this.isFollowing = run.options['follow'] === true;
    this.#isApplying = run.options['apply'] === true;
    this.api = api;
    this.#overview = overview;
    this.#remote = api.amqpAddress(run.options['amqp'] as string | undefined, overview);
    this.#polls = new PollCounts(api, this.selection.accepts(POLLING_RISK));
    this.#planner = new Planner({
      api,
      overview,
      selection: this.selection,
      call: this.call,
      clock: this.clock,
      connection: this.#name,
      address: `${this.#remote.host}:${this.#remote.port}`,
    });
  }

  linkTo(vhost: string): Link {
    const login = { remote: this.#remote, vhost, name: this.#name, allowed: '*' };
    return this.#links.getOrInsertComputed(vhost, () => new Link(login, this.#isApplying));
  }

  /** Why a selected queue has no move. Undefined if it has one, or has not been planned yet. */
  whyNotMoving(queue: SourceQueue, plan = this.#plan): string | undefined {
    return this.moves.has(keyOf(queue)) ? undefined : (whyStaying(queue) ?? plan?.held.get(keyOf(queue)));
  }

  /** The selected queues that could move, and have no move. */
  get waitingQueues(): readonly SourceQueue[] {
    return this.survey.queues.filter((one) => !this.moves.has(keyOf(one)) && whyStaying(one) === undefined);
  }

  /** Renews `survey`, and tells each move where its consumers are. */
  async look(): Promise<void> {
    const at = this.clock.now();
    const hasVhost = (vhost: string): boolean => this.selection.hasVhost(vhost);
    const connections = (await this.api.connections()).filter(
      ({ vhost }) => vhost === undefined || hasVhost(vhost),
    );
    const vhosts = [...this.#links].flatMap(([vhost, { isInUse }]) => (isInUse ? vhost : []));
    const clients = describeClients(connections, { name: this.#name, user: this.#remote.user, vhosts });
    const mayDelay = this.#plan?.routing.hasExchangeOfType('x-delayed-message') === true;
    const delayed = mayDelay
      ? (await this.api.delayedExchanges()).filter(({ vhost }) => hasVhost(vhost))
      : [];
    const shovels = await this.api.shovels();
    const all = (await this.api.queues()).filter(({ vhost }) => hasVhost(vhost));
    const present = new Map<string, SourceQueue>();
    for (const queue of all) if (!isOwnQueue(queue)) present.set(keyOf(queue), await this.#counted(queue));
    this.survey = {
      at,
      present,
      queues: [...present.values()].filter((one) => this.selection.hasQueue(one)),
      clients,
      delayed,
      shovels: new Set(shovels.map(keyOf)),
      shovelled: new Set(shovels.flatMap(({ value }) => localEndOf(value, 'src') ?? []).map(keyOf)),
      own: new Map(all.filter(isOwnQueue).map((one) => [keyOf(one), one])),
    };
    await this.#watchConsumers();
  }

  /** What Polymq has in these queues, and who reads them there. */
  async usageOf(queues: readonly QueueName[]): Promise<readonly QueueUsage[]> {
    const all: QueueUsage[] = [];
    for (let at = 0; at < queues.length; at += MIGRATION_LIMITS.batch) {
      const some = queues.slice(at, at + MIGRATION_LIMITS.batch).map(({ vhost, name }) => ({ vhost, name }));
      all.push(...(await this.call('counts', { queues: some })).usage);
    }
    return all;
  }

  /** Compares the brokers as of the last survey, and plans to copy the definitions that are not imported yet. It changes nothing. */
  async plan(): Promise<Plan> {
    const { present, queues } = this.survey;
    const unreachable = new Map<string, string>();
    for (const vhost of new Set(this.waitingQueues.map((one) => one.vhost)))
      await this.#checkLink(vhost).catch((caught: unknown) => unreachable.set(vhost, describeError(caught)));
    const unlocked = [...this.#links].flatMap(([vhost, { lockRefusal }]) =>
      lockRefusal === undefined ? [] : [[vhost, lockRefusal] as const],
    );
    const copied = queues.filter((one) => this.moves.has(keyOf(one)) || whyStaying(one) === undefined);
    return this.#planner.plan({
      present,
      copied: new Map(copied.map((one) => [keyOf(one), one])),
      unreachable,
      unlocked: new Map(unlocked),
    });
  }

  /** Resolves with the queues that begin to move. A queue that has begun goes on, because its consumers depend on it. */
  async apply(plan: Plan): Promise<readonly SourceQueue[]> {
    const { vhosts } = plan.definitions;
    await this.#planner.copyDefinitions(plan);
    this.#plan = plan;
    this.vhosts.push(...vhosts.map((one) => readText(one, 'name')));
    const queues = this.waitingQueues.filter((one) => !plan.held.has(keyOf(one)));
    for (const queue of queues) this.moves.set(keyOf(queue), this.#moveOf(queue, plan));
    await this.#watchConsumers();
    return queues;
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
              `'${ownQueueName(CATCH_PREFIX, move.target.name)}' stays in RabbitMQ for ${labelOf(move.target)}: ${describeError(caught)}`,
            ),
          );
    return left;
  }

  async close(): Promise<void> {
    await Promise.all(Array.from(this.#links.values(), (link) => link.close()));
  }

  #moveOf(queue: SourceQueue, plan: Plan): Move {
    if (queue.type === 'stream') return new StreamCopy(this, queue);
    const surroundings = {
      clock: this.clock,
      isFollowing: (): boolean => this.isFollowing,
      isShovelled: (): boolean => this.survey.shovelled.has(keyOf(queue)),
      unmovedTarget: (): string | undefined => this.#unmovedTarget(queue),
    };
    return new QueueMove(this, queue, {
      queue: queue.name,
      isAutoDelete: queue.auto_delete,
      guard: queue.type === 'quorum' ? this.#guardOf(queue, plan) : undefined,
      consumers: new ConsumerWatch(surroundings, queue),
    });
  }

  #guardOf({ vhost, name }: QueueName, plan: Plan): DeliveryGuard {
    return new DeliveryGuard({
      vhost,
      name,
      api: this.api,
      link: this.linkTo(vhost),
      defaultLimit: plan.deliveryLimit,
      isAccepted: this.selection.accepts(lastDeliveryRisk({ vhost, name }).name),
      hasCatchQueue: () => this.survey.own.has(keyOf({ vhost, name: ownQueueName(CATCH_PREFIX, name) })),
      deadLetterPaths: (settings) => (this.#plan ?? plan).routing.deadLetterPaths({ vhost, name }, settings),
    });
  }

  #unmovedTarget(queue: QueueName): string | undefined {
    const target = this.#plan?.routing
      .deadLetterTargets(queue)
      .find((one) => this.moves.get(keyOf(one))?.consumers?.isUnmoved);
    return target && labelOf(target);
  }

  async #watchConsumers(): Promise<void> {
    const { at, queues } = this.survey;
    if (this.#plan === undefined) return;
    const [first] = this.moves.values();
    const vhost = this.isFollowing ? first?.target.vhost : undefined;
    const pollsOf = vhost === undefined ? undefined : await this.#polls.read(vhost, this.linkTo(vhost));
    const all = await this.usageOf(queues);
    this.usage.clear();
    for (const [index, usage] of all.entries()) {
      const queue = queues[index] as SourceQueue;
      const move = this.moves.get(keyOf(queue));
      this.usage.set(keyOf(queue), usage);
      move?.consumers?.see({ at, queue, gets: pollsOf?.(queue), usage }, move.moved > 0);
    }
  }

  /** The management API has no count of consumers, an old count of a quorum queue's messages, and none of a stream's. A move asks by itself. */
  async #counted(queue: SourceQueue): Promise<SourceQueue> {
    if (
      !queue.isRunning ||
      queue.exclusive === true ||
      this.moves.has(keyOf(queue)) ||
      !this.selection.hasQueue(queue)
    )
      return queue;
    // If the question fails, the plan says why.
    const counts = await this.linkTo(queue.vhost)
      .use((channel) => channel.checkQueue(queue.name))
      .catch(() => undefined);
    if (counts === undefined) return queue;
    const held = queue.type === 'stream' ? 0 : queue.messages_unacknowledged;
    const messages =
      queue.type === 'classic' || held === undefined ? queue.messages : counts.messageCount + held;
    return { ...queue, messages, consumers: counts.consumerCount };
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
}
