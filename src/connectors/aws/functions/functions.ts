import type { ConnectorContext } from '../../kit/connector.ts';
import { OutgoingHttp } from '../../../transport/outgoing/http-client.ts';
import { functionNameOfArn } from './function-arn.ts';
import { Handler, type HandlerContext, type TriggerCounters } from './handler.ts';
import type { FunctionSettings } from '../config/triggers-schema.ts';
import { webhookRules } from '../shared/webhook-rules.ts';

/** The configured functions, which triggers, SNS subscriptions and the targets of rules and schedules invoke. */
export class Functions {
  readonly counters: TriggerCounters;
  readonly #context: HandlerContext;
  readonly #functions = new Map<string, Handler>();
  /** The handlers of triggers with a URL. Triggers with the same URL share one, and with it its concurrency limit. */
  readonly #unnamed = new Map<string, Handler>();

  constructor(
    { clock, log, placement, ownPorts }: ConnectorContext,
    functions: readonly FunctionSettings[],
    allowList: string,
  ) {
    // The concurrency limits bound the connections. A lower limit here would make invocations wait while their time runs.
    const http = new OutgoingHttp({
      clock,
      ...webhookRules(allowList, ownPorts),
      connectionsPerHostMax: Infinity,
    });
    this.counters = {
      invocations: 0,
      errors: 0,
      unavailable: 0,
      messagesDeleted: 0,
      messagesFailed: 0,
      messagesFiltered: 0,
    };
    this.#context = { clock, log, placement, http, counters: this.counters };
    for (const entry of functions) {
      const limits = {
        name: entry.name,
        timeout: entry.timeout,
        concurrency: entry.reservedConcurrentExecutions,
      };
      this.#functions.set(entry.name, new Handler(this.#context, urlOf(entry), limits));
    }
  }

  find(name: string): Handler | undefined {
    return this.#functions.get(name);
  }

  findByArn(arn: string): Handler | undefined {
    return this.find(functionNameOfArn(arn) ?? '');
  }

  handlerAt(text: string): Handler {
    const url = new URL(text);
    const handler =
      [...this.#functions.values()].find((named) => named.url.href === url.href) ??
      this.#unnamed.get(url.href);
    if (handler !== undefined) return handler;
    const created = new Handler(this.#context, url);
    this.#unnamed.set(url.href, created);
    return created;
  }

  /** Warns of each handler that the broker may not call. */
  checkHosts(): void {
    for (const handler of this.#all()) void this.#checkHost(handler);
  }

  close(): void {
    for (const { slots } of this.#all()) if ('close' in slots) slots.close();
    this.#context.http.close();
  }

  #all(): readonly Handler[] {
    return [...this.#functions.values(), ...this.#unnamed.values()];
  }

  async #checkHost({ url, label }: Handler): Promise<void> {
    const { http, log } = this.#context;
    const refusal = await http.refusalOf(url);
    if (refusal !== undefined)
      log.warn(`The messages of a handler will wait, because ${refusal}`, { handler: label });
  }
}

function urlOf({ name, endpoint, url }: FunctionSettings): URL {
  const target = new URL(endpoint ?? url ?? '');
  // An endpoint may be given with the whole path.
  if (endpoint !== undefined && !target.pathname.endsWith('/invocations'))
    target.pathname = `${target.pathname.replace(/\/$/, '')}/2015-03-31/functions/${name}/invocations`;
  return target;
}
