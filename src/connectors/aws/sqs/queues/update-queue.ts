import { retryOnConflict } from '../../../../core/registry/conflicts.ts';
import type { Call } from '../../shared/calls/operation.ts';
import {
  numericAttribute,
  settingsBehindAlias,
  settingsOf,
  type QueueAttributes,
} from './queue-attributes.ts';
import { QUEUE_KIND, queueOf, type QueueContext, type Queue, type QueueRecord } from './queue-registry.ts';
import { checkPolicyQuotas, formerScopeOf } from './strict-checks.ts';

/** Updates the record of the request's queue by compare-and-set, together with its channel settings. */
export async function updateQueue(
  call: Call<QueueContext>,
  change: (queue: Queue) => { readonly attributes: QueueAttributes; readonly tags: QueueRecord['tags'] },
): Promise<void> {
  const { broker, clock } = call.services;
  await retryOnConflict(broker, () => {
    const queue = queueOf(call);
    const changed = change(queue);
    const record: QueueRecord = {
      ...queue.record,
      ...changed,
      ...formerScopeOf(call, queue, changed.attributes),
      modifiedAt: Math.floor(clock.now() / 1000),
    };
    const policy = record.attributes['Policy'];
    if (policy !== queue.record.attributes['Policy']) checkPolicyQuotas(call.services, queue.name, policy);
    const own = broker.resolve(queue.channel) === queue.channel;
    const raisesDelay =
      queue.fifo && numericAttribute(record.attributes, 'DelaySeconds', true) * 1000 > queue.delayMs;
    const settings = own
      ? {
          ...settingsOf(record.attributes, queue.fifo, queue.name),
          ...(raisesDelay && { orderedDelayRaisedAt: clock.now() }),
        }
      : settingsBehindAlias(queue.name, record.attributes, queue.record.attributes);
    return broker.change([
      { do: 'put', kind: QUEUE_KIND, key: queue.name, value: record, expected: queue.version },
      { do: 'update-queue', channel: queue.channel, settings },
    ]);
  });
}
