import { within } from '../../../base/within.js';
import type { ConnectorContext } from '../../kit/connector.js';
import { parseAllowList } from '../../../transport/outgoing/allow-list.js';
import { OutgoingHttp } from '../../../transport/outgoing/http-client.js';
import { shownUrl, type Endpoint } from '../../kit/resources/resources.js';
import { queueKeyOfArn, SQS_PREFIX } from '../names.js';
import type { AwsServices } from '../operation.js';
import type { PostTarget } from '../webhooks/webhook-sender.js';
import { recordFilter } from './filter-criteria.js';
import { functionNameOfArn } from './function-arn.js';
import type { TriggerPlan } from './batch.js';
import { Handler, type HandlerContext } from './handler.js';
import { QueueTrigger } from './queue-trigger.js';
import type { FunctionSettings, TriggerLists } from './schema.js';
import { snsTarget } from './sns-target.js';
import { watchWork, worksHere } from '../../kit/delivery/work-placement.js';
import type { ChannelName } from '../../../core/channel-name.js';

const ALLOW_SETTING = 'CONNECTORS_AWS_WEBHOOK_ALLOW';

/** The configured functions, and the triggers that call them. In a cluster, a trigger runs on the leader of its queue. */
export class Triggers {
  readonly #context: HandlerContext;
  readonly #functions = new Map<string, Handler>();
  /** The handlers of triggers with a URL. Triggers with the same URL share one, and with it its concurrency limit. */
  readonly #unnamed = new Map<string, Handler>();
  readonly #plans: TriggerPlan[] = [];
  readonly #running = new Map<TriggerPlan, QueueTrigger>();
  /** The triggers whose queue has moved to another node, and whose invocations may still finish. */
  readonly #leaving = new Set<QueueTrigger>();
  #unwatch: (() => void) | undefined;

  /** `lists` must have passed `triggerProblems`. Throws if a filter pattern is invalid. */
  constructor({ clock, log, placement }: ConnectorContext, lists: TriggerLists, allowList: string) {
    const allow = parseAllowList(allowList);
    if (allow === undefined) throw new TypeError(`${ALLOW_SETTING} is not a valid allow-list`);
    // The concurrency limits bound the connections. A lower limit here would make invocations wait while their time runs.
    const http = new OutgoingHttp({
      clock,
      allow,
      allowSetting: ALLOW_SETTING,
      connectionsPerHostMax: Infinity,
    });
    const counters = {
      invocations: 0,
      errors: 0,
      unavailable: 0,
      messagesDeleted: 0,
      messagesFailed: 0,
      messagesFiltered: 0,
    };
    this.#context = { clock, log, placement, http, counters };
    for (const entry of lists.functions) {
      const limits = {
        name: entry.name,
        timeout: entry.timeout,
        concurrency: entry.reservedConcurrentExecutions,
      };
      this.#functions.set(entry.name, new Handler(this.#context, urlOf(entry), limits));
    }
    for (const [i, settings] of lists.triggers.entries()) {
      const filter = recordFilter(settings, `triggers[${i}] (${settings.queue})`);
      if (!settings.enabled) continue;
      const handler = this.#functions.get(settings.function ?? '') ?? this.#handlerAt(settings.url ?? '');
      this.#plans.push({ settings, handler, filter, counters });
    }
  }

  /** The target for an SNS subscription of a function's ARN. Undefined if the function is not configured. */
  targetOf(arn: string): PostTarget | undefined {
    const handler = this.#functions.get(functionNameOfArn(arn) ?? '');
    return handler === undefined ? undefined : snsTarget(handler);
  }

  /** Undefined if no function of this name is configured. */
  handlerOf(name: string): Handler | undefined {
    return this.#functions.get(name);
  }

  /** Where the enabled triggers deliver, by the key of their queue. */
  endpointsByQueue(config: AwsServices['config']): ReadonlyMap<string, readonly Endpoint[]> {
    const byQueue = new Map<string, Endpoint[]>();
    for (const { settings } of this.#plans) {
      const key = queueKeyOfArn(config, settings.queue) ?? settings.queue;
      const name = settings.function ?? shownUrl(settings.url ?? '');
      byQueue.set(key, [...(byQueue.get(key) ?? []), { kind: 'function', name, relation: 'trigger' }]);
    }
    return byQueue;
  }

  start(services: AwsServices): void {
    const placeAll = (): void => this.#plans.forEach((plan) => this.#place(services, plan));
    this.#unwatch = watchWork(services, () => true, placeAll);
    placeAll();
    for (const handler of [...this.#functions.values(), ...this.#unnamed.values()])
      void this.#checkHost(handler);
  }

  /** Starts no more invocations, and waits up to `graceMs` for those that run. */
  drain(graceMs: number): Promise<void> {
    this.#unwatch?.();
    return within(this.#context.clock, graceMs, Promise.all(this.#all().map((trigger) => trigger.drain())));
  }

  async stop(): Promise<void> {
    this.#unwatch?.();
    await Promise.all(this.#all().map((trigger) => trigger.stop()));
    for (const { slots } of [...this.#functions.values(), ...this.#unnamed.values()])
      if ('close' in slots) slots.close();
    this.#context.http.close();
  }

  /** The counters, by their names in the metrics. */
  counters(): Readonly<Record<string, number>> {
    const { counters } = this.#context;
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

  #place(services: AwsServices, plan: TriggerPlan): void {
    const key = queueKeyOfArn(services.config, plan.settings.queue) ?? plan.settings.queue;
    const isHere = worksHere(services, { queue: (SQS_PREFIX + key) as ChannelName });
    const trigger = this.#running.get(plan);
    if (isHere && trigger === undefined) this.#running.set(plan, new QueueTrigger(services, plan));
    if (isHere || trigger === undefined) return;
    this.#running.delete(plan);
    this.#leaving.add(trigger);
    void trigger.drain().then(() => this.#leaving.delete(trigger));
  }

  #handlerAt(text: string): Handler {
    const url = new URL(text);
    const handler =
      [...this.#functions.values()].find((named) => named.url.href === url.href) ??
      this.#unnamed.get(url.href);
    if (handler !== undefined) return handler;
    const created = new Handler(this.#context, url);
    this.#unnamed.set(url.href, created);
    return created;
  }

  async #checkHost({ url, label }: Handler): Promise<void> {
    const { http, log } = this.#context;
    if (await http.refuses(url))
      log.warn(
        `The broker may not call a handler, so its messages will wait. Add its host to ${ALLOW_SETTING}`,
        {
          handler: label,
        },
      );
  }
}

function urlOf({ name, endpoint, url }: FunctionSettings): URL {
  const target = new URL(endpoint ?? url ?? '');
  // An endpoint may be given with the whole path.
  if (endpoint !== undefined && !target.pathname.endsWith('/invocations'))
    target.pathname = `${target.pathname.replace(/\/$/, '')}/2015-03-31/functions/${name}/invocations`;
  return target;
}
