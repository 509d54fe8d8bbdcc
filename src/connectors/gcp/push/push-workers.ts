import type { Log } from '../../../base/log.js';
import { within } from '../../../base/within.js';
import { parseAllowList } from '../../kit/outgoing/allow-list.js';
import { OutgoingHttp } from '../../kit/outgoing/http-client.js';
import type { SubscriptionInfo } from '../registry/records.js';
import type { GcpServices } from '../services.js';
import { isHeldByTransforms } from '../transforms/transforms-off.js';
import { subscriptionTarget } from '../requests/routing.js';
import { isPush } from './push-endpoint.js';
import { PushPump, type PushContext, type PushCounters } from './push-pump.js';
import { PUSH_LIMITS } from './limits.js';
import type { TokenSigner } from './token-signer.js';

interface RunningPump {
  readonly pump: PushPump;
  /** Tells the subscription from a later one of its name. */
  readonly createdAt: number;
}

/** The pumps of the push subscriptions that this node owns. They follow the catalog from `start` to `drain`. */
export class PushWorkers {
  readonly counters: PushCounters = { acknowledged: 0, refused: 0, failed: 0 };
  readonly #services: GcpServices;
  readonly #http: OutgoingHttp;
  readonly #context: PushContext;
  readonly #pumps = new Map<string, RunningPump>();
  /** Pumps of subscriptions that push no more, until they have ended. */
  readonly #ending = new Set<PushPump>();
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

  /** Requests under way. */
  get underWay(): number {
    let count = 0;
    for (const { pump } of this.#pumps.values()) count += pump.underWay;
    for (const pump of this.#ending) count += pump.underWay;
    return count;
  }

  get count(): number {
    return this.#pumps.size;
  }

  /** Begins with all push subscriptions. */
  start(): void {
    this.#isRunning = true;
    this.placed();
  }

  /** Partitions may have moved. */
  placed(): void {
    for (const info of this.#services.catalog.subscriptions()) {
      if (isPush(info.resource)) this.#changed(info.id, info);
    }
  }

  /** Begins nothing more and waits for the requests under way, `graceMs` at most. */
  async drain(graceMs: number): Promise<void> {
    this.#isRunning = false;
    const pumps = [...this.#pumps.values()].map(({ pump }) => pump.drain());
    await within(this.#services.clock, graceMs, Promise.all([...pumps, ...this.#endings]));
  }

  /** Ends the requests under way, and begins again without the pauses that earlier failures caused. */
  restart(): void {
    for (const [id, { pump }] of [...this.#pumps]) this.#end(id, pump, false);
    this.placed();
  }

  /** Ends everything at once. Idempotent. */
  async stop(): Promise<void> {
    this.#isRunning = false;
    const all = [...[...this.#pumps.values()].map(({ pump }) => pump), ...this.#ending];
    this.#pumps.clear();
    await Promise.all(all.map((pump) => pump.stop()));
    this.#http.close();
  }

  #changed(id: string, info: SubscriptionInfo | undefined): void {
    if (!this.#isRunning) return;
    const running = this.#pumps.get(id);
    const isSame = running?.createdAt === info?.record.createdAt;
    const { placement } = this.#services;
    const isOurs =
      info !== undefined &&
      isPush(info.resource) &&
      !isHeldByTransforms(this.#services.config, info) &&
      placement?.owns(subscriptionTarget(id)) !== false;
    if (running !== undefined && isOurs && isSame) {
      running.pump.info = info;
      return;
    }
    // What is under way of a subscription that only changed to pull, or its node, may end; of one that is gone it need not.
    if (running !== undefined) this.#end(id, running.pump, info !== undefined && isSame);
    if (!isOurs || placement?.isHere(subscriptionTarget(id)) === false) return;
    const { createdAt } = info.record;
    this.#pumps.set(id, { pump: new PushPump(this.#context, info), createdAt });
  }

  #end(id: string, pump: PushPump, inPeace: boolean): void {
    this.#pumps.delete(id);
    this.#ending.add(pump);
    const ending = (inPeace ? pump.drain() : pump.stop()).finally(() => {
      this.#ending.delete(pump);
      this.#endings.delete(ending);
    });
    this.#endings.add(ending);
  }
}
