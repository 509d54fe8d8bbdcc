import { unescape } from 'node:querystring';
import { setTimeout } from 'node:timers/promises';
import type { Clock } from '../../../../../base/clock.ts';
import { isFromRabbitMq4 } from '../../../rabbitmq-versions.ts';
import { MIGRATION_LIMITS } from '../../limits.ts';
import { keyOf, labelOf, type QueueName } from '../../steps.ts';
import type { SourceApi, SourceConnection, SourceNode } from '../source-api.ts';
import { hasStatistics } from '../source-fields.ts';
import { listExamples } from './comparison.ts';
import type { Finding } from './findings.ts';
import type { Situation } from './situation.ts';

const RISK = 'amqp-1.0';
const LOSSES =
  'A message that was sent over AMQP 1.0 moves in its 0-9-1 form, which lacks its subject, its address, the types of its ids and the milliseconds of its time';
const ADVICE =
  'To keep all of it, move their publishers first, and their consumers when they have emptied the queues in RabbitMQ';

/** RabbitMQ does not say over which protocol a message has come. So a queue may have AMQP 1.0 messages unless the logins show otherwise. */
export class Amqp10Usage {
  /** Whether such a client is known to exist. */
  hasClients = false;
  readonly #api: SourceApi;
  readonly #clock: Clock;
  /** The names of such connections, and the queues that they have been seen to use, by `keyOf`. */
  readonly #connections = new Set<string>();
  readonly #used = new Set<string>();
  /** The queues whose backlog may be from before RabbitMQ's start, when it began to count the logins. */
  #older: Set<string> | undefined;

  constructor(api: SourceApi, clock: Clock) {
    this.#api = api;
    this.#clock = clock;
  }

  async findings(
    situation: Situation,
    connections: readonly SourceConnection[],
    nodes: readonly SourceNode[],
  ): Promise<readonly Finding[]> {
    if (!mayServeAmqp10(situation, nodes)) return [];
    const logins = await this.#api.logins(nodes, 'amqp10');
    for (const connection of connections)
      if (connection.protocol?.startsWith('AMQP 1') ?? logins !== 0)
        await this.#noteLinks(connection, situation);
    this.hasClients ||= this.#connections.size > 0 || (logins !== undefined && logins > 0);
    const risky = (queues: readonly QueueName[], why: string): readonly Finding[] => [
      { text: `${LOSSES}. ${why}`, risk: { name: RISK, queues, endsWithBacklog: true } },
    ];
    const { queues } = situation;
    if (queues.length === 0) return [];
    if (logins === undefined)
      return risky(queues, `RabbitMQ does not say whether such clients have logged in. ${ADVICE}`);
    if (logins > this.#connections.size)
      return risky(
        queues,
        `Such clients have logged in to RabbitMQ and are gone, so any queue may have their messages. ${ADVICE}`,
      );
    const olderKeys = await this.#findOlder(situation);
    const used = queues.filter((one) => this.#used.has(keyOf(one)));
    const older = queues.filter((one) => olderKeys.has(keyOf(one)) && !this.#used.has(keyOf(one)));
    const names = (some: readonly QueueName[]): string => listExamples(some.map((one) => labelOf(one)));
    return [
      ...(used.length > 0 ? risky(used, `Such clients use ${names(used)}. ${ADVICE}`) : []),
      ...(older.length > 0
        ? risky(
            older,
            `RabbitMQ knows its clients only since its start, and its statistics do not show that the backlog of ${names(older)} is newer. Accept this if none of your applications has used AMQP 1.0`,
          )
        : []),
    ];
  }

  /** A backlog is newer than the start if at least as many messages have been published to its queue since. */
  async #findOlder({ present, queues, overview, accepts }: Situation): Promise<ReadonlySet<string>> {
    const mayWait = this.#older === undefined && hasStatistics(overview) && !accepts(RISK);
    const until = mayWait ? this.#clock.now() + MIGRATION_LIMITS.publishCountsMs : -Infinity;
    // A queue that is created later has only messages from then on.
    const older = (this.#older ??= new Set(present.keys()));
    for (;;) {
      const statistics = await this.#api.queueStatistics();
      for (const key of older) {
        const backlog = present.get(key)?.messages;
        const published = statistics.get(key)?.message_stats?.publish;
        if (backlog === 0 || (backlog !== undefined && published !== undefined && backlog <= published))
          older.delete(key);
      }
      const isOpen = (key: string): boolean => older.has(key) && present.get(key)?.messages !== undefined;
      if (!queues.map(keyOf).some(isOpen) || this.#clock.now() >= until) return older;
      await setTimeout(MIGRATION_LIMITS.publishCountsPollMs);
    }
  }

  async #noteLinks(
    { name, vhost, protocol }: SourceConnection,
    { routing, queues }: Situation,
  ): Promise<void> {
    const addresses = await this.#api.linkAddresses(name);
    if (addresses === undefined && protocol === undefined) return;
    this.#connections.add(name);
    const reached = (address: string | undefined): readonly QueueName[] => {
      const [, kind, encoded = ''] = /^\/(queues|exchanges)\/([^/]*)/.exec(address ?? '') ?? [];
      if (vhost === undefined) return queues;
      if (kind === undefined) return queues.filter((one) => one.vhost === vhost);
      const place = { vhost, name: unescape(encoded) };
      return kind === 'queues' ? [place] : routing.behind(place);
    };
    // A client without a link, or whose links cannot be read, may use any queue.
    for (const queue of (addresses?.length ? addresses : [undefined]).flatMap(reached))
      for (const one of [queue, ...routing.deadLetterTargets(queue)]) this.#used.add(keyOf(one));
  }
}

/** Before RabbitMQ 4, it needs a plug-in. */
function mayServeAmqp10({ file }: Situation, nodes: readonly SourceNode[]): boolean {
  return (
    isFromRabbitMq4(file) ||
    nodes.some(({ enabled_plugins }) => enabled_plugins?.includes('rabbitmq_amqp1_0') ?? true)
  );
}
