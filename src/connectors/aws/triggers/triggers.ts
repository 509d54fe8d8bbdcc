import { Supervisor } from '../../kit/delivery/supervisor.ts';
import type { ConnectorContext } from '../../kit/connector.ts';
import { shownUrl, type Endpoint } from '../../kit/resources/resources.ts';
import { queueKeyOfArn, SQS_PREFIX } from '../shared/names.ts';
import { recordFilter } from './filter-criteria.ts';
import type { TriggerPlan } from './batch.ts';
import { QueueTrigger } from './queue-trigger.ts';
import type { TriggerLists } from '../config/triggers-schema.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { Functions } from '../functions/functions.ts';
import type { AwsConfig } from '../config/config.ts';
import type { SqsContext } from '../sqs/context.ts';

/** The triggers, which invoke functions with the messages of SQS queues. In a cluster, a trigger runs on the leader of its queue. */
export class Triggers {
  readonly functions: Functions;
  readonly #plans: TriggerPlan[] = [];
  #workers: Supervisor<TriggerPlan> | undefined;

  /** `lists` must have passed `triggerProblems`. Throws if a filter pattern is invalid. */
  constructor(context: ConnectorContext, lists: TriggerLists, allowList: string) {
    this.functions = new Functions(context, lists.functions, allowList);
    const { counters } = this.functions;
    for (const [i, settings] of lists.triggers.entries()) {
      const filter = recordFilter(settings, `triggers[${i}] (${settings.queue})`);
      if (!settings.enabled) continue;
      const handler =
        this.functions.find(settings.function ?? '') ?? this.functions.handlerAt(settings.url ?? '');
      this.#plans.push({ settings, handler, filter, counters });
    }
  }

  /** Where the enabled triggers deliver, by the key of their queue. */
  endpointsByQueue(config: AwsConfig): ReadonlyMap<string, readonly Endpoint[]> {
    const byQueue = new Map<string, Endpoint[]>();
    for (const { settings } of this.#plans) {
      const key = queueKeyOfArn(config, settings.queue) ?? settings.queue;
      const name = settings.function ?? shownUrl(settings.url ?? '');
      byQueue.getOrInsert(key, []).push({ kind: 'function', name, relation: 'trigger' });
    }
    return byQueue;
  }

  /** A worker's key is the position of its trigger among the enabled ones. */
  supervise(services: SqsContext): Supervisor<TriggerPlan> {
    const { config } = services;
    this.#workers = new Supervisor<TriggerPlan>(services, {
      kind: 'SQS trigger',
      keys: () => Object.keys(this.#plans),
      find: (key) => this.#plans[Number(key)],
      watch: () => [],
      placeOf: ({ settings: { queue } }) => ({
        queue: (SQS_PREFIX + (queueKeyOfArn(config, queue) ?? queue)) as ChannelName,
      }),
      start: (plan) => new QueueTrigger(services, plan),
    });
    return this.#workers;
  }

  /** Aborts the running calls, for a reset. */
  async restart(): Promise<void> {
    await this.#workers?.restart();
  }

  /** The counters, by their names in the metrics. */
  counters(): Readonly<Record<string, number>> {
    const { counters } = this.functions;
    return {
      function_invocations: counters.invocations,
      function_errors: counters.errors,
      function_unavailable: counters.unavailable,
      trigger_messages_deleted: counters.messagesDeleted,
      trigger_messages_failed: counters.messagesFailed,
      trigger_messages_filtered: counters.messagesFiltered,
    };
  }
}
