import type { Table } from '../../../../input/schemas/read.ts';
import { MIGRATION_LIMITS } from '../limits.ts';
import { labelOf, type QueueName } from '../steps.ts';
import type { Link } from './link.ts';
import {
  CATCH_PREFIX,
  isUnlimited,
  keepingPolicyName,
  overriding,
  ownQueueName,
  removeLimits,
} from './own-queues.ts';
import { acceptOption, lastDeliveryRisk, UNSURE_DEAD_LETTERS } from './plan/findings.ts';
import type { Path } from './plan/routing.ts';
import type { QueueSettings, SourceApi } from './source-api.ts';

const { ampleLimit } = MIGRATION_LIMITS;

type Verdict = 'safe' | 'unknown' | { readonly cause: string };

/** What the rest of the migration knows about a quorum queue. */
export interface GuardedQueue extends QueueName {
  readonly api: SourceApi;
  readonly link: Link;
  /** RabbitMQ's delivery limit for a queue that sets none. Negative for none. */
  readonly defaultLimit: number;
  /** Whether the user has chosen to move it without a safeguard. */
  readonly isAccepted: boolean;
  /** Whether the last survey has found its catch queue. */
  hasCatchQueue(): boolean;
  /** Where its dead letters would be kept with these arguments, as of the last plan. */
  deadLetterPaths(settings: Table): readonly Path[];
}

/**
 * A quorum queue gives up on a message that comes back from its last allowed delivery, as it does when the command is killed. A policy
 * prevents that loss. It gives a queue without a dead-letter exchange a catch queue, which the next run reads first. It raises the limit of
 * any other queue, unless an argument or an operator policy sets it.
 */
export class DeliveryGuard {
  /** Of the catch queue, and of the policy. */
  readonly name: string;
  readonly #queue: GuardedQueue;
  #hasDeclared = false;
  #isInstalled = false;
  /** An earlier run may have left it. */
  #mayHavePolicy = true;

  constructor(queue: GuardedQueue) {
    this.name = ownQueueName(CATCH_PREFIX, queue.name);
    this.#queue = queue;
  }

  async countCaught(): Promise<number> {
    if (!this.#mayHaveQueue) return 0;
    const counts = await this.#queue.link.useIfFound((channel) => channel.checkQueue(this.name));
    if (counts === undefined) this.#hasDeclared = this.#isInstalled = false;
    return counts?.messageCount ?? 0;
  }

  /**
   * Call it before each batch. It installs the safeguard, and reads back what is in force. Resolves with the reason if a kill could lose
   * a message, and rejects if RabbitMQ does not show that yet.
   */
  async whyUnsafe(): Promise<string | undefined> {
    const queue = this.#queue;
    const verdict = await this.#secure().catch((caught: unknown) => {
      if (!queue.isAccepted) throw caught;
    });
    if (verdict === undefined || verdict === 'safe' || queue.isAccepted) return undefined;
    const option = `(${acceptOption(lastDeliveryRisk(queue))})`;
    if (verdict === 'unknown')
      throw new Error(
        `RabbitMQ does not show that the policy '${this.name}' protects ${labelOf(queue)}, so a kill of the command could lose messages. Before RabbitMQ 4.2, that needs its statistics ${option}`,
      );
    return `a kill of the command could lose messages on their last delivery, because ${verdict.cause} ${option}`;
  }

  /** Gives the queue its own policy back, so that its consumers have the usual limit and nothing of theirs is caught. */
  async uninstall(): Promise<void> {
    if (this.#mayHavePolicy) await this.#queue.api.setPolicy(this.#queue.vhost, this.name, undefined);
    this.#isInstalled = this.#mayHavePolicy = false;
  }

  /** Rejects if the catch queue still has messages. */
  async remove(): Promise<void> {
    const { api, link, vhost } = this.#queue;
    await this.uninstall();
    if (!this.#mayHaveQueue) return;
    await link.useIfFound((channel) => channel.deleteQueue(this.name, { ifEmpty: true }));
    await api.setPolicy(vhost, keepingPolicyName(this.name), undefined);
  }

  get #mayHaveQueue(): boolean {
    return this.#hasDeclared || this.#queue.hasCatchQueue();
  }

  async #secure(): Promise<Verdict> {
    const queue = this.#queue;
    let settings = await queue.api.settingsOf(queue);
    if (settings !== undefined && this.#needsPolicy(settings)) {
      await this.#install(settings);
      settings = await queue.api.settingsOf(queue);
    }
    return settings === undefined ? 'unknown' : this.#judge(settings);
  }

  #needsPolicy(settings: QueueSettings): boolean {
    // RabbitMQ's statistics can show a policy that has just been deleted, so one is set again before it is relied on.
    if (settings.policy === this.name) return !this.#isInstalled;
    if (!this.#hasLimit(settings)) return false;
    return this.#deadLettering(settings) === 'none' || !isLimit(settings.arguments['x-delivery-limit']);
  }

  /** Only one policy applies to a queue, so the new one repeats the keys of the one that RabbitMQ applies now. */
  async #install(settings: QueueSettings): Promise<void> {
    const { api, link, vhost, name } = this.#queue;
    const policies = await api.policies(vhost);
    const current = policies.find((one) => one.name === settings.policy);
    if (settings.policy !== undefined && current === undefined)
      throw new Error(
        `RabbitMQ still shows the deleted policy '${settings.policy}' for ${labelOf(this.#queue)}`,
      );
    let added: Table = { 'delivery-limit': ampleLimit };
    if (this.#deadLettering(settings) !== 'own') {
      added = { 'dead-letter-exchange': '', 'dead-letter-routing-key': this.name };
      this.#hasDeclared = true;
      await link.use((channel) =>
        channel.assertQueue(this.name, { arguments: { 'x-queue-type': 'classic' } }),
      );
    }
    this.#mayHavePolicy = true;
    await api.setPolicy(vhost, this.name, overriding(policies, name, { ...current?.definition, ...added }));
    this.#isInstalled = true;
  }

  async #judge(settings: QueueSettings): Promise<Verdict> {
    const { api, vhost } = this.#queue;
    if (!this.#hasLimit(settings)) return 'safe';
    const deadLettering = this.#deadLettering(settings);
    if (deadLettering === 'none') return 'unknown';
    if (deadLettering === 'own') {
      if (await this.#keepsDeadLetters(settings)) return 'safe';
      return this.#needsPolicy(settings) ? 'unknown' : { cause: UNSURE_DEAD_LETTERS };
    }
    const limits = await removeLimits(api, { vhost, name: this.name });
    if (limits === undefined) return 'unknown';
    if (limits.length === 0) return 'safe';
    return {
      cause: `an operator policy sets ${limits.join(' and ')} for the queue that would catch them. Exclude '${CATCH_PREFIX}*' from it`,
    };
  }

  /** Someone may have changed a binding or a policy since the plan. */
  async #keepsDeadLetters(settings: QueueSettings): Promise<boolean> {
    const { api } = this.#queue;
    for (const { target, bindings } of this.#queue.deadLetterPaths(asArguments(settings))) {
      const found = await Promise.all(bindings.map((one) => api.hasBinding(one)));
      const now = found.every(Boolean) ? await api.settingsOf(target) : undefined;
      if (now !== undefined && isUnlimited(asArguments(now))) return true;
    }
    return false;
  }

  /** Of an argument and a policy, the lower limit applies. */
  #hasLimit({ arguments: given, definition }: QueueSettings): boolean {
    const limits = [given['x-delivery-limit'], definition['delivery-limit']].filter(
      (one) => one !== undefined,
    );
    return (limits.length > 0 ? limits : [this.#queue.defaultLimit]).some(isLimit);
  }

  #deadLettering(settings: QueueSettings): 'none' | 'caught' | 'own' {
    const { 'x-dead-letter-exchange': exchange, 'x-dead-letter-routing-key': key } = asArguments(settings);
    if (exchange === undefined) return 'none';
    return exchange === '' && key === this.name ? 'caught' : 'own';
  }
}

/** An argument overrides a policy. */
function asArguments({ arguments: given, definition }: QueueSettings): Table {
  const ofPolicy = Object.entries(definition).map(([key, value]) => [`x-${key}`, value] as const);
  return { ...Object.fromEntries(ofPolicy), ...given };
}

function isLimit(value: unknown): boolean {
  return value !== undefined && Number(value) >= 0 && Number(value) < ampleLimit;
}
