import type { Log } from '../../../base/log.js';
import { within } from '../../../base/within.js';
import { parseAllowList } from '../../../transport/outgoing/allow-list.js';
import { OutgoingHttp } from '../../../transport/outgoing/http-client.js';
import type { SubscriptionInfo } from '../registry/records.js';
import type { GcpServices } from '../services.js';
import { isHeldByTransforms } from '../transforms/transforms-off.js';
import { subscriptionTarget } from '../requests/routing.js';
import { isPush } from './push-endpoint.js';
import { PushSender, type PushContext, type PushCounters } from './push-sender.js';
import { PUSH_LIMITS } from './limits.js';
import type { TokenSigner } from './token-signer.js';

interface RunningSender {
  readonly sender: PushSender;
  /** Distinguishes the subscription from a later one with the same name. */
  readonly createdAt: number;
}

/**
 * Runs a sender for each push subscription whose partition this node leads. It follows the catalog from `start` until
 * `drain`.
 */
export class PushWorkers {
  readonly counters: PushCounters = { acknowledged: 0, refused: 0, failed: 0 };
  readonly #services: GcpServices;
  readonly #http: OutgoingHttp;
  readonly #context: PushContext;
  readonly #senders = new Map<string, RunningSender>();
  /** The senders that have been removed and are still draining or stopping. */
  readonly #ending = new Set<PushSender>();
  readonly #endings = new Set<Promise<void>>();
  #isRunning = false;

  constructor(services: GcpServices, signer: TokenSigner, log: Log) {
    this.#services = services;
    const allow = parseAllowList(services.config.pushAllow);
    if (allow === undefined) throw new TypeError('CONNECTORS_PUB_SUB_PUSH_ALLOW is not a valid allow-list');
    this.#http = new OutgoingHttp({
      clock: services.clock,
      allow,
      allowSetting: 'CONNECTORS_PUB_SUB_PUSH_ALLOW',
      connectionsPerHostMax: PUSH_LIMITS.windowMax,
    });
    this.#context = { services, http: this.#http, signer, log, counters: this.counters };
    services.catalog.onSubscription((id, info) => this.#changed(id, info));
  }

  /** The number of requests in flight. */
  get inFlight(): number {
    let count = 0;
    for (const { sender } of this.#senders.values()) count += sender.inFlight;
    for (const sender of this.#ending) count += sender.inFlight;
    return count;
  }

  get count(): number {
    return this.#senders.size;
  }

  /** Starts the senders of all push subscriptions. */
  start(): void {
    this.#isRunning = true;
    this.placed();
  }

  /** Starts and ends senders after partitions have moved. */
  placed(): void {
    for (const info of this.#services.catalog.subscriptions()) {
      if (isPush(info.resource)) this.#changed(info.id, info);
    }
  }

  /** Starts no more requests, and waits up to `graceMs` for those in flight. */
  async drain(graceMs: number): Promise<void> {
    this.#isRunning = false;
    const senders = [...this.#senders.values()].map(({ sender }) => sender.drain());
    await within(this.#services.clock, graceMs, Promise.all([...senders, ...this.#endings]));
  }

  /** Aborts the requests in flight, and starts again without the pauses that earlier failures caused. */
  restart(): void {
    for (const [id, { sender }] of [...this.#senders]) this.#end(id, sender, false);
    this.placed();
  }

  /** Aborts all requests and stops all senders. Idempotent. */
  async stop(): Promise<void> {
    this.#isRunning = false;
    const all = [...[...this.#senders.values()].map(({ sender }) => sender), ...this.#ending];
    this.#senders.clear();
    await Promise.all(all.map((sender) => sender.stop()));
    this.#http.close();
  }

  #changed(id: string, info: SubscriptionInfo | undefined): void {
    if (!this.#isRunning) return;
    const running = this.#senders.get(id);
    const isSame = running?.createdAt === info?.record.createdAt;
    const { placement } = this.#services;
    const isOurs =
      info !== undefined &&
      isPush(info.resource) &&
      !isHeldByTransforms(this.#services.config, info) &&
      placement.owns(subscriptionTarget(id));
    if (running !== undefined && isOurs && isSame) {
      running.sender.info = info;
      return;
    }
    // Requests in flight may finish if the subscription only switched to pull or moved to another node. If it was
    // deleted, they are aborted.
    if (running !== undefined) this.#end(id, running.sender, info !== undefined && isSame);
    if (!isOurs || !placement.isHere(subscriptionTarget(id))) return;
    const { createdAt } = info.record;
    this.#senders.set(id, { sender: new PushSender(this.#context, info), createdAt });
  }

  #end(id: string, sender: PushSender, isGraceful: boolean): void {
    this.#senders.delete(id);
    this.#ending.add(sender);
    const ending = (isGraceful ? sender.drain() : sender.stop()).finally(() => {
      this.#ending.delete(sender);
      this.#endings.delete(ending);
    });
    this.#endings.add(ending);
  }
}
