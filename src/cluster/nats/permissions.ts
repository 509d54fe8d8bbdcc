// Checks at start that the NATS user may do what a node needs only later, such as purging a journal or answering flow control.
import { setImmediate } from 'node:timers/promises';
import { createInbox, PermissionViolationError, type NatsConnection } from '@nats-io/transport-node';
import { BrokerError } from '../../core/errors.ts';

/** Subscriptions on the main connection: replies, the watch of the bucket, and one for reading the bucket's history. */
const SUBSCRIPTIONS_NEEDED = 3;
/** Stands for a partition or a node in a probe. No stream, consumer or node has such a name, so a probe changes nothing. */
const PROBE = 'probe';

/** Each permission as the manual writes it. `name` is `NATS_NAME`. */
function publishPermissions(name: string): readonly string[] {
  return [
    `${name}.journal.>`,
    `${name}.checkpoint.>`,
    `${name}.bus.>`,
    '$JS.API.STREAM.INFO.*',
    '$JS.API.STREAM.PURGE.*',
    '$JS.API.STREAM.MSG.GET.*',
    '$JS.API.STREAM.MSG.DELETE.*',
    '$JS.API.DIRECT.GET.*',
    '$JS.FC.>',
  ];
}

/** Rejects with `precondition`, naming every missing permission. What the start itself uses is left to `explainDenial`. */
export async function requirePermissions(nc: NatsConnection, name: string): Promise<void> {
  const errors: Error[] = [];
  const probing = { isOver: false };
  void (async (statuses) => {
    for await (const status of statuses) {
      if (probing.isOver) return;
      if (status.type === 'error') errors.push(status.error);
    }
  })(nc.status());
  const permissionOf = new Map<string, string>();
  const probe = (permission: string): string => {
    const subject = permission
      .replace('*', `${name}-journal-${PROBE}`)
      .replace('FC.>', `FC.KV_${name}-cluster.>`)
      .replace('>', `${PROBE}.${PROBE}`);
    permissionOf.set(subject, permission);
    return subject;
  };
  const inboxes = Array.from({ length: SUBSCRIPTIONS_NEEDED - 1 }, () => `${createInbox()}.${PROBE}`);
  for (const inbox of inboxes) permissionOf.set(inbox, '_INBOX.>');
  const subscriptions = [...inboxes, probe(`${name}.bus.>`)].map((subject) =>
    nc.subscribe(subject, { callback: () => undefined }),
  );
  // Incomplete JSON, which is no valid request.
  for (const permission of publishPermissions(name)) nc.publish(probe(permission), '{');
  try {
    // The server reports each refusal before it answers this.
    await nc.flush();
    await setImmediate();
  } finally {
    probing.isOver = true;
    for (const subscription of subscriptions) subscription.unsubscribe();
  }
  const denied = errors
    .filter((error) => error instanceof PermissionViolationError)
    .map(({ operation, subject }) => describe(operation, permissionOf.get(subject) ?? subject));
  if (denied.length > 0) throw denial([...new Set(denied)]);
  if (errors.some(({ message }) => /maximum subscriptions exceeded/i.test(message))) {
    const why = `NATS allows too few subscriptions on a connection. Raise max_subscriptions to at least ${SUBSCRIPTIONS_NEEDED}`;
    throw new BrokerError('precondition', why);
  }
}

/** Returns a `precondition` error when a missing permission caused `error`, otherwise `error` itself. */
export function explainDenial(error: unknown): unknown {
  for (let cause = error; cause instanceof Error; cause = cause.cause)
    if (cause instanceof PermissionViolationError) return denial([describe(cause.operation, cause.subject)]);
  return error;
}

function describe(operation: string, subject: string): string {
  return `${operation === 'publish' ? 'publish' : 'subscribe'} to ${subject}`;
}

function denial(denied: readonly string[]): BrokerError {
  const why = `The NATS user is not allowed to ${denied.join(', ')}. Give it the permissions listed in docs/reference/own-nats.md`;
  return new BrokerError('precondition', why);
}
