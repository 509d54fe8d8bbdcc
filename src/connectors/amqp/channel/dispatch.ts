import { exchangeLock, queueLock } from '../topology/lock-names.js';
import type { Method, MethodName } from '../wire/methods.js';
import type { AmqpChannel } from './amqp-channel.js';
import { type Operation, OPERATIONS } from './operations/index.js';
import { cleanName, namedQueue } from './checks.js';
import { AMQP_RIGHTS } from './rights.js';

/** The methods that do no harm when they are repeated after an attempt whose outcome is unknown. */
const REPEATABLE = /^(?:queue\.|exchange\.|basic\.(?:get|consume)$)/;

/** Each operation behind the check that it declares. */
const CHECKED = new Map(
  Object.entries(OPERATIONS).map(([name, unchecked]): [string, Operation<MethodName>] => {
    // Both tables pair each name with its own argument type, so the types match.
    const operation = unchecked as Operation<MethodName>;
    const { needs } = AMQP_RIGHTS[name as keyof typeof AMQP_RIGHTS];
    if (typeof needs !== 'function' && !REPEATABLE.test(name)) return [name, operation];
    const run: typeof operation.run = (channel, args) => {
      const { access, sharing } = channel.host;
      if (typeof needs === 'function' && (access.asksAlways || access.enforced)) needs(channel, args);
      const running = operation.run(channel, args);
      if (running === undefined || !REPEATABLE.test(name)) return running;
      return sharing.repeatAfterFailover(running, async () =>
        channel.closed ? undefined : runSettled(operation, channel, { name, args } as Method),
      );
    };
    return [name, { ...operation, run }];
  }),
);

/** Returns the operation for a method, or undefined if clients may not send that method. */
export function operationOf(method: Method): Operation<MethodName> | undefined {
  return CHECKED.get(method.name);
}

/** Whether an operation must wait for the earlier publishes and settlements of its channel. */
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
  const { broker, sharing, topology, vhost } = channel.host;
  const queue = operation.readsQueue === true ? namedQueue(channel, method.args) : undefined;
  let lock = queue === undefined ? undefined : queueLock(vhost, queue);
  if (method.name === 'exchange.declare') lock = exchangeLock(vhost, cleanName(method.args.exchange));

  const attempt = (deadLettersArrived: boolean): Promise<void> | undefined => {
    const after = (wait: Promise<void>, arrived: boolean): Promise<void> =>
      wait.then(() => (channel.closed ? undefined : attempt(arrived)));
    // Checked after every wait, in the same tick as the operation starts.
    const change = lock === undefined ? undefined : topology.settles(lock);
    if (change !== undefined) return after(change, deadLettersArrived);
    const target = queue === undefined || deadLettersArrived ? undefined : vhost.queues.get(queue);
    if (target !== undefined) {
      const counting = method.name === 'queue.declare' ? sharing.beforeDeclare(vhost, target) : undefined;
      const deadLetters = counting ?? broker.pendingDeadLetters(target.channel);
      if (deadLetters !== undefined) return after(deadLetters, true);
    }
    return operation.run(channel, method.args as never) ?? undefined;
  };
  return attempt(false);
}
