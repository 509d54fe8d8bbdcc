import { within } from '../../../base/within.js';
import type { ConnectorContext } from '../../kit/connector.js';
import { shownUrl, type Endpoint } from '../../kit/resources/resources.js';
import { queueKeyOfArn, SQS_PREFIX } from '../shared/names.js';
import { recordFilter } from './filter-criteria.js';
import type { TriggerPlan } from './batch.js';
import { QueueTrigger } from './queue-trigger.js';
import type { TriggerLists } from '../config/triggers-schema.js';
import { watchWork, worksHere } from '../../kit/delivery/work-placement.js';
import type { ChannelName } from '../../../core/channel-name.js';
import { Functions } from '../functions/functions.js';
import type { Clock } from '../../../base/clock.js';
import type { AwsConfig } from '../config/config.js';
import type { SqsContext } from '../sqs/context.js';

/** The triggers, which invoke functions with the messages of SQS queues. In a cluster, a trigger runs on the leader of its queue. */
export class Triggers {
  readonly functions: Functions;
  readonly #clock: Clock;
  readonly #plans: TriggerPlan[] = [];
  readonly #running = new Map<TriggerPlan, QueueTrigger>();
  /** The triggers whose queue has moved to another node, and whose invocations may still finish. */
  readonly #leaving = new Set<QueueTrigger>();
  #unwatch: (() => void) | undefined;

  /** `lists` must have passed `triggerProblems`. Throws if a filter pattern is invalid. */
  constructor(context: ConnectorContext, lists: TriggerLists, allowList: string) {
    this.#clock = context.clock;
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
      byQueue.set(key, [...(byQueue.get(key) ?? []), { kind: 'function', name, relation: 'trigger' }]);
    }
    return byQueue;
  }

  start(services: SqsContext): void {
    const placeAll = (): void => this.#plans.forEach((plan) => this.#place(services, plan));
    this.#unwatch = watchWork(services, () => true, placeAll);
    placeAll();
    this.functions.checkHosts();
  }

  /** Starts no more invocations, and waits up to `graceMs` for those that run. */
  drain(graceMs: number): Promise<void> {
    this.#unwatch?.();
    return within(this.#clock, graceMs, Promise.all(this.#all().map((trigger) => trigger.drain())));
  }

  async stop(): Promise<void> {
    this.#unwatch?.();
    await Promise.all(this.#all().map((trigger) => trigger.stop()));
    this.functions.close();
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

  #all(): readonly QueueTrigger[] {
    return [...this.#running.values(), ...this.#leaving];
  }

  #place(services: SqsContext, plan: TriggerPlan): void {
    const key = queueKeyOfArn(services.config, plan.settings.queue) ?? plan.settings.queue;
    const isHere = worksHere(services, { queue: (SQS_PREFIX + key) as ChannelName });
    const trigger = this.#running.get(plan);
    if (isHere && trigger === undefined) this.#running.set(plan, new QueueTrigger(services, plan));
    if (isHere || trigger === undefined) return;
    this.#running.delete(plan);
    this.#leaving.add(trigger);
    void trigger.drain().then(() => this.#leaving.delete(trigger));
  }
}
