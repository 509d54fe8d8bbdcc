import { exchangeLock, queueLock } from '../topology/lock-names.js';
import type { Method, MethodName } from '../wire/methods.js';
import type { AmqpChannel } from './amqp-channel.js';
import type { Operation } from './operations/index.js';
import { OPERATIONS } from './operations/index.js';
import { cleanName, namedQueue } from './checks.js';

/** The operation of a method, with its arguments still to be given; undefined when a client may not send it. */
export function operationOf(method: Method): Operation<MethodName> | undefined {
  // The table pairs every name with an operation on that name's arguments, and `method` does so too.
  return OPERATIONS[method.name];
}

/** Whether an operation has to wait for what came before it on its channel. */
export function isInOrder(
  { inOrder: when }: Operation<MethodName>,
  channel: AmqpChannel,
  method: Method,
): boolean {
  return typeof when === 'boolean' ? when : when(channel, method.args as never);
}

/**
 * Runs an operation once its answer is certain to hold, as in RabbitMQ: no creation or deletion of the queue or exchange is under way, and dead
 * letters that have left other queues have arrived.
 */
export function runSettled(
  operation: Operation<MethodName>,
  channel: AmqpChannel,
  method: Method,
): Promise<void> | undefined {
  const { broker, topology, vhost } = channel.host;
  const queue = operation.looksInto === true ? namedQueue(channel, method.args) : undefined;
  let lock = queue === undefined ? undefined : queueLock(vhost, queue);
  if (method.name === 'exchange.declare') lock = exchangeLock(vhost, cleanName(method.args.exchange));

  const attempt = (lettersArrived: boolean): Promise<void> | undefined => {
    const after = (wait: Promise<void>, arrived: boolean): Promise<void> =>
      wait.then(() => (channel.closed ? undefined : attempt(arrived)));
    // Checked after every wait, in the same tick as the operation starts.
    const change = lock === undefined ? undefined : topology.settles(lock);
    if (change !== undefined) return after(change, lettersArrived);
    const target = queue === undefined || lettersArrived ? undefined : vhost.queues.get(queue);
    const letters = target === undefined ? undefined : broker.pendingDeadLetters(target.channel);
    if (letters !== undefined) return after(letters, true);
    return operation.run(channel, method.args as never) ?? undefined;
  };
  return attempt(false);
}
