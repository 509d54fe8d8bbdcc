import { exchangeLock, queueLock } from '../topology/lock-names.ts';
import { resourceKey } from '../topology/records.ts';
import type { Method, MethodName } from '../wire/methods.ts';
import type { AmqpChannel } from './amqp-channel.ts';
import { type Operation, OPERATIONS } from './operations/index.ts';
import { cleanName, namedQueue } from './checks.ts';
import { AMQP_RIGHTS } from './rights.ts';

/** The methods that do no harm when they are repeated after an attempt whose outcome is unknown. */
const REPEATABLE = /^(?:queue\.|exchange\.|basic\.get$)/;

/** The methods that read definitions, besides a publish. A node that was frozen or cut off must neither route nor check rights before it has caught up. */
const READS_DEFINITIONS = /^(?:queue\.|exchange\.|basic\.(?:get|consume)$|tx\.commit$)/;

/** Resolves when this node has the definitions that a method needs. Undefined if it has them now. */
export function catchUpFor({ host }: AmqpChannel, name: MethodName): Promise<void> | undefined {
  return name === 'basic.publish' || READS_DEFINITIONS.test(name) ? host.placement.current() : undefined;
}

/** Each operation behind the check that it declares. */
const CHECKED = new Map(
  Object.entries(OPERATIONS).map(([name, unchecked]): [string, Operation<MethodName>] => {
    // Both tables pair each name with its own argument type, so the types match.
    const operation = unchecked as Operation<MethodName>;
    const { needs } = AMQP_RIGHTS[name as keyof typeof AMQP_RIGHTS];
    if (typeof needs !== 'function' && !REPEATABLE.test(name)) return [name, operation];
    const run: typeof operation.run = (channel, args) => {
      const { access, topology } = channel.host;
      if (typeof needs === 'function' && (access.hasRules || access.enforced)) needs(channel, args);
      const running = operation.run(channel, args);
      if (running === undefined || !REPEATABLE.test(name)) return running;
      const again = async (): Promise<void> =>
        channel.closed ? undefined : runSettled(operation, channel, { name, args } as Method);
      return topology.sharing.repeat((isRepeated) => (isRepeated ? again() : running));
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
  const { broker, remoteUses, topology, vhost } = channel.host;
  const queue = operation.readsQueue === true ? namedQueue(channel, method.args) : undefined;
  let lock = queue === undefined ? undefined : queueLock(vhost, queue);
  if (method.name === 'exchange.declare') lock = exchangeLock(vhost, cleanName(method.args.exchange));
  const key = definedKey(channel, method);

  const attempt = (deadLettersArrived: boolean): Promise<void> | undefined => {
    const after = (wait: Promise<void>, arrived: boolean): Promise<void> =>
      wait.then(() => (channel.closed ? undefined : attempt(arrived)));
    // Checked after every wait, in the same tick as the operation starts.
    const change =
      (lock === undefined ? undefined : topology.settles(lock)) ??
      (key === undefined ? undefined : topology.sharing.confirmed(key));
    if (change !== undefined) return after(change, deadLettersArrived);
    const target = queue === undefined || deadLettersArrived ? undefined : vhost.queues.get(queue);
    if (target !== undefined) {
      const counting = method.name === 'queue.declare' ? remoteUses?.beforeDeclare(vhost, target) : undefined;
      const deadLetters = counting ?? broker.pendingDeadLetters(target.channel);
      if (deadLetters !== undefined) return after(deadLetters, true);
    }
    return operation.run(channel, method.args as never) ?? undefined;
  };
  return attempt(false);
}

/** The registry key of what a method declares or deletes. If it finds nothing to do, its answer must still hold on every node. */
function definedKey(channel: AmqpChannel, { name, args }: Method): string | undefined {
  const { vhost } = channel.host;
  if (name === 'exchange.declare' || name === 'exchange.delete')
    return resourceKey(vhost.name, cleanName(args.exchange));
  if (name === 'queue.declare' || name === 'queue.delete')
    return resourceKey(vhost.name, namedQueue(channel, args));
  return undefined;
}
