import { SNS_ERRORS } from '../../shared/errors.js';
import { AwsError } from '../../wire/error.js';
import { isUnderWay } from './replay-policy.js';
import { ReplayRun } from './replay-run.js';
import type { SubscriptionRecord } from '../subscriptions/subscription.js';
import { SUBSCRIPTION_KIND, TOPIC_KIND } from '../topics/topic-registry.js';
import { watchWork, worksHere } from '../../../kit/delivery/work-placement.js';
import { ledgerChannel, SNS_PREFIX } from '../../shared/names.js';
import type { PublishContext } from '../publishing/context.js';

/** The limit on concurrent replays. */
const REPLAYS_MAX = 100;

/** Replays archived messages to subscriptions. Replays are stored in the registry and survive a restart. */
export class Replays {
  readonly #services: PublishContext;
  /** By subscription. */
  readonly #runs = new Map<string, ReplayRun>();
  /** The subscriptions whose replay is under way on any node. */
  readonly #underWay = new Map<string, SubscriptionRecord>();
  #unwatch: (() => void) | undefined;
  #stopped = true;

  constructor(services: PublishContext) {
    this.#services = services;
    services.publishGates.onIdle = (topic) => this.#wake(topic);
  }

  /** Resumes replays that a stop or a crash interrupted, and watches the subscriptions for changes. */
  start(): void {
    if (!this.#stopped) return;
    this.#stopped = false;
    const { registry } = this.#services.broker;
    const unwatch = [
      registry.watch(SUBSCRIPTION_KIND, (key, entry) =>
        this.#seen(key, entry?.value as SubscriptionRecord | undefined),
      ),
      // The topic's archive may have been deleted.
      registry.watch(TOPIC_KIND, (topic) => this.#wake(topic)),
      watchWork(
        this.#services,
        (channel) => channel.startsWith(SNS_PREFIX),
        () => {
          for (const [key, record] of this.#underWay) this.#seen(key, record);
        },
      ),
    ];
    this.#unwatch = () => unwatch.forEach((stop) => stop());
    for (const { key, value } of registry.list<SubscriptionRecord>(SUBSCRIPTION_KIND)) this.#seen(key, value);
  }

  /** Interrupts all replays after their current step. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#unwatch?.();
    this.#unwatch = undefined;
    await Promise.all([...this.#runs.values()].map((run) => run.interrupt()));
  }

  /** Throws ReplayLimitExceeded if no more replays may start. */
  checkRoom(): void {
    if (this.#underWay.size < REPLAYS_MAX) return;
    throw new AwsError(
      SNS_ERRORS.replayLimitExceeded,
      `At most ${REPLAYS_MAX} replays can run at the same time.`,
    );
  }

  #wake(topic: string): void {
    for (const run of this.#runs.values()) if (run.topic === topic) run.wake();
  }

  #seen(key: string, record: SubscriptionRecord | undefined): void {
    const running = this.#runs.get(key);
    const isWanted = record !== undefined && isUnderWay(record.replay);
    if (isWanted) this.#underWay.set(key, record);
    else this.#underWay.delete(key);
    const replay =
      isWanted && worksHere(this.#services, { queue: ledgerChannel(record.topic) })
        ? record.replay
        : undefined;
    if (this.#stopped || (running?.isInterrupted === false && running.id === replay?.id)) return;
    void running?.interrupt();
    if (replay === undefined || record === undefined) return;
    const run = new ReplayRun(this.#services, {
      key,
      topic: record.topic,
      id: replay.id,
      // Runs must not overlap, because they write their replay cursors to the same queue.
      after: running?.finished,
      exclusively: (work) => this.#services.publishGates.exclusively(record.topic, work),
    });
    this.#runs.set(key, run);
    void run.finished.then(() => {
      if (this.#runs.get(key) === run) this.#runs.delete(key);
    });
  }
}
