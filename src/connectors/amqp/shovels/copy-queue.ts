import { describeError } from '../../../core/errors.ts';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';
import type { RegistryEntry } from '../../../core/registry/types.ts';
import type { Table } from '../../../input/schemas/read.ts';
import type { ConnectionContext } from '../connection/context.ts';
import { SHOVEL_KIND, type CopyBinding, type ShovelRecord } from '../model/shovels.ts';
import { SHOVEL_LIMITS } from './limits.ts';
import { ensureQueue, type ShovelSession } from './session.ts';

/** The queue in which a shovel collects the messages of its source exchange. */
export class CopyQueue {
  /** Releases up to 0.6.0 declared it with an expiry, and a queue's arguments cannot be changed. Set by `open`. */
  needsReplacing = false;
  readonly #context: ConnectionContext;
  readonly #definition: RegistryEntry<ShovelRecord>;
  readonly #binding: CopyBinding;
  readonly #arguments: Table;

  constructor(
    context: ConnectionContext,
    definition: RegistryEntry<ShovelRecord>,
    binding: CopyBinding,
    queueArguments: Table,
  ) {
    this.#context = context;
    this.#definition = definition;
    this.#binding = binding;
    this.#arguments = queueArguments;
  }

  /** Declares and binds it. Resolves with the queue to read, or with undefined after a change of the definition, which restarts the shovel. */
  async open(session: ShovelSession, isLocal: boolean): Promise<string | undefined> {
    const { queue, exchange, key } = this.#binding;
    const { formerBindings = [], replacedQueue } = this.#definition.value;
    // Another broker does not know that the shovel still exists, so it would let the queue expire with a backlog.
    const queueArguments: Table = {
      ...(isLocal && { 'x-expires': SHOVEL_LIMITS.copyQueueExpiresMs }),
      ...this.#arguments,
    };
    await ensureQueue(session, queue, { queueArguments, isPredeclared: false });
    try {
      await session.bind(queue, exchange, key);
    } finally {
      // They go after the new binding has come, so that no message that matches both is missed.
      for (const former of formerBindings)
        if (former.queue === queue)
          await session
            .unbind(queue, former.exchange, former.key)
            .catch((caught: unknown) => this.warn('Failed to unbind a former source of a shovel', caught));
    }
    if (replacedQueue !== undefined && !isLocal) return this.#openReplaced(session, replacedQueue);
    this.needsReplacing = (await session.hasUnwantedExpiry?.(queue, queueArguments)) === true;
    return queue;
  }

  /**
   * Call it while the session consumes. Those releases read only the definition's `copyQueue`, so that changes when the new queue has every
   * message that is still to be moved. `hasMovedAll` waits for the deliveries so far.
   */
  async replaceIfDrained(session: ShovelSession, hasMovedAll: () => Promise<boolean>): Promise<void> {
    const { queue, exchange, key } = this.#binding;
    const { formerBindings = [] } = this.#definition.value;
    const isDrained = async (): Promise<boolean> =>
      (await session.isDrained?.(queue, 1)) === true && hasMovedAll();
    if (!(await isDrained())) return;
    await session.declare(this.#successor, this.#arguments);
    await session.bind(this.#successor, exchange, key);
    // An interrupted replacement may have bound it to a former source.
    for (const former of formerBindings)
      if (former.exchange !== exchange || former.key !== key)
        await session.unbind(this.#successor, former.exchange, former.key).catch(() => undefined);
    if (!(await isDrained())) return;
    await this.#change({
      copyQueue: this.#successor,
      replacedQueue: queue,
      formerBindings: [...formerBindings, this.#binding],
    });
  }

  /** Whether a later definition has this queue or its successor. */
  isUsedBy({ copyQueue, replacedQueue }: ShovelRecord): boolean {
    return copyQueue === this.#successor || [copyQueue, replacedQueue].includes(this.#binding.queue);
  }

  /** A fixed name, so that an interrupted replacement leaves no queue behind. */
  get #successor(): string {
    return `${this.#binding.queue}-2`;
  }

  async delete(session: ShovelSession, ifEmpty: boolean): Promise<void> {
    const { queue, exchange, key } = this.#binding;
    const { replacedQueue } = this.#definition.value;
    if (session.hasUnwantedExpiry !== undefined) await session.deleteQueue(this.#successor, false);
    if (ifEmpty) await session.unbind(queue, exchange, key);
    await session.deleteQueue(queue, ifEmpty);
    if (replacedQueue !== undefined) await session.deleteQueue(replacedQueue, ifEmpty);
  }

  warn(text: string, caught: unknown): void {
    const { vhost, name } = this.#definition.value;
    this.#context.log.warn(text, {
      vhost,
      shovel: name,
      queue: this.#binding.queue,
      reason: describeError(caught),
    });
  }

  async #openReplaced(session: ShovelSession, queue: string): Promise<string | undefined> {
    const { formerBindings = [] } = this.#definition.value;
    // RabbitMQ also reports a queue as missing while its node is down, but then refuses to declare it.
    await ensureQueue(session, queue, { queueArguments: {}, isPredeclared: false });
    // Only its last binding is left, because `open` has removed the others.
    const bound = formerBindings.findLast((one) => one.queue === queue);
    if (bound !== undefined) await session.unbind(queue, bound.exchange, bound.key);
    if ((await session.isDrained?.(queue, 0)) !== true) return queue;
    await session.deleteQueue(queue, false);
    await this.#change({
      replacedQueue: undefined,
      formerBindings: formerBindings.filter((one) => one.queue !== queue),
    });
    return undefined;
  }

  async #change(changed: Partial<ShovelRecord>): Promise<void> {
    const { key, value, version } = this.#definition;
    await ownBrokerOf(this.#context).change([
      { do: 'put', kind: SHOVEL_KIND, key, value: { ...value, ...changed }, expected: version },
    ]);
  }
}
