import { nextTurn } from '../../../base/turn.js';
import type { ConsumerProfile, LeaseToken } from '../../../core/queue-types.js';
import { PausedRunAsUsers } from '../../kit/delivery/run-as-user.js';
import { requeue } from '../../kit/delivery/outcome.js';
import { SCHEDULE_KIND } from '../event-model/scheduler/records.js';
import { DESTINATION_KIND, RULE_KIND } from '../event-model/events/records.js';
import { decidingRunAs } from '../targets/run-as.js';
import type { HandOver } from '../event-model/target.js';
import type { AwsContext } from '../shared/context.js';

const RELEASES_PER_CALL = 1_000;

interface HeldTarget {
  readonly arn: string;
  /** By sequence. */
  readonly leases: Map<number, LeaseToken>;
}

/**
 * Sets aside the payloads of paused targets, so that the other targets of their queue go on. It keeps their leases, which have no
 * end, so waiting writes nothing. After a restart, they are dispatched and set aside again.
 */
export class HeldDeliveries {
  readonly #services: AwsContext;
  readonly #paused: PausedRunAsUsers;
  readonly #targets = new Map<string, HeldTarget>();
  #unwatch: readonly (() => void)[] | undefined;

  constructor(services: AwsContext) {
    this.#services = services;
    this.#paused = new PausedRunAsUsers(services);
  }

  /** False if the payload need not wait. */
  hold({ channel, sequence, attempt }: LeaseToken, { queue, target, behalf, sender }: HandOver): boolean {
    const { broker, clients, clock } = this.#services;
    if (!clients.hasRules) return false;
    const key = `${behalf?.key ?? ''} ${target.Arn}`;
    const isHeld = this.#paused.holds(key, {
      label: `${sender} of ${queue} to ${target.Arn}`,
      runAsUser: () => decidingRunAs(this.#services, { queue, target, behalf }),
      onChange: () => {
        const released = this.#release(key);
        clock.track?.(released);
      },
    });
    if (!isHeld) return false;
    const held = this.#targets.get(key) ?? { arn: target.Arn, leases: new Map<number, LeaseToken>() };
    this.#targets.set(key, held);
    held.leases.set(sequence, { channel, sequence, attempt });
    this.#unwatch ??= [RULE_KIND, SCHEDULE_KIND, DESTINATION_KIND].map((kind) =>
      broker.registry.watch(kind, () => this.#check()),
    );
    return true;
  }

  readonly heldFor: ConsumerProfile['heldFor'] = (sequence) => {
    for (const [key, { arn, leases }] of this.#targets)
      if (leases.has(sequence)) return { consumer: arn, reason: this.#paused.get(key)?.reason ?? '' };
    return undefined;
  };

  /** Requeues everything. Call it when the loop takes no more messages. */
  async close(): Promise<void> {
    for (const unwatch of this.#unwatch ?? []) unwatch();
    this.#unwatch = undefined;
    this.#paused.clear();
    await Promise.all([...this.#targets.keys()].map((key) => this.#release(key)));
  }

  #check(): void {
    for (const key of this.#targets.keys()) this.#paused.get(key)?.check();
  }

  /** Never rejects. Requeuing fails only if the queue or its leader has gone, and the leases with it. */
  async #release(key: string): Promise<void> {
    const { broker, log } = this.#services;
    const leases = [...(this.#targets.get(key)?.leases.values() ?? [])];
    this.#targets.delete(key);
    try {
      for (let at = 0; at < leases.length; at += RELEASES_PER_CALL) {
        await nextTurn();
        await broker.settle({ tokens: leases.slice(at, at + RELEASES_PER_CALL), settlement: requeue(false) });
      }
    } catch (error) {
      log.debug('Failed to requeue the messages of a paused target', { error });
    }
  }
}
