/** Settles deliveries of quorum queues whose `modified` outcome has annotations. The change and the settlement are one commit. */
import type { Settling } from '../../channel/host.ts';
import { type Unacked, isOfDeletedQueue } from '../../channel/unacked.ts';
import type { TranslatedConnection } from '../../translated/connection.ts';
import { modified } from '../messages/modified.ts';
import { deliveryTimeOf } from '../messages/published.ts';
import { grantModify } from '../../access/grants.ts';
import type { Fields } from '../../../../transport/amqp10/types/value.ts';
import { requeueOf } from '../../mapping/requeues.ts';
import { DURATION_MS_MAX } from '../../mapping/queue-arguments.ts';
import { counts, type Nack } from '../../../../core/lease-ends.ts';

/** For each connection, resolves when its last such outcome has taken effect. */
const applied = new WeakMap<TranslatedConnection, Promise<void>>();

export function annotatedOutcomesApplied(connection: TranslatedConnection): Promise<void> | undefined {
  return applied.get(connection);
}

/** The messages are read one after the other, which keeps the order of the outcomes. Their commits overlap. */
export function settleAnnotated(
  connection: TranslatedConnection,
  unacked: Unacked,
  how: 'failed' | 'returned' | 'reject',
  annotations: Fields,
): void {
  if (isOfDeletedQueue(unacked)) return;
  const { config, log, supervise } = connection.context;
  const { channel, sequence, attempt, queue } = unacked;
  const token = { channel, sequence, attempt };
  const nack = how === 'reject' ? undefined : annotatedRequeue(connection, unacked, how, annotations);
  const change = { annotations, isUnfailedReturn: nack?.cause === 'returned' && counts(nack, false) };
  const settle = (settlement: Settling): void => {
    connection.session.settle(unacked, settlement);
    connection.session.flushSettlements();
  };
  const settlePlainly = (error: unknown): void => {
    log.warn("Settled an AMQP 1.0 delivery without storing its outcome's annotations", {
      queue: queue.name,
      error,
    });
    settle(nack ?? 'reject');
  };
  const apply = async (): Promise<void> => {
    const grant = grantModify(connection.session, queue.name);
    const select = { state: 'in-flight', after: sequence - 1, upTo: sequence } as const;
    const [held] = (await grant.browse({ channel, select, max: 1, maxBytes: 1 })).messages;
    // The message was purged, or has been requeued after a consumer timeout.
    if (held?.attempt !== attempt) return;
    const replacement = modified(held, queue.name, change, config.maxFrameSize);
    const outcome =
      nack === undefined ? ({ outcome: 'reject' } as const) : ({ ...nack, outcome: 'nack' } as const);
    supervise(
      grant
        .commit({ settlements: [{ token, replacement, ...outcome }] })
        .then(() => undefined, settlePlainly),
    );
  };
  const applyInTurn = (): void => {
    applied.set(connection, Promise.resolve(applied.get(connection)).then(apply).catch(settlePlainly));
  };
  if (how === 'reject') connection.session.whenRemovable(unacked, how, connection.ledger, applyInTurn);
  else applyInTurn();
}

/** A time in `x-opt-delivery-time` that is still to come wins over the queue's delayed retries, and needs none. */
function annotatedRequeue(
  { context }: TranslatedConnection,
  unacked: Unacked,
  cause: 'failed' | 'returned',
  annotations: Fields,
): Nack {
  const now = context.clock.now();
  const time = deliveryTimeOf(annotations);
  if (time === undefined || time <= now) return requeueOf(context.config, unacked, cause);
  const delayed = { kind: 'nack', to: 'origin', delayMs: Math.min(time - now, DURATION_MS_MAX) } as const;
  return cause === 'failed' ? { ...delayed, cause } : { ...delayed, cause, counting: 'only-failures' };
}
