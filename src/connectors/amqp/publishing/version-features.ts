import type { Clock } from '../../../base/clock.js';
import type { MessagePolicy } from '../../../core/message.js';
import type { AmqpConfig } from '../config.js';
import { DURATION_MS_MAX, type PublishProperties } from '../mapping/publish-properties.js';
import { rulesOf } from '../rabbitmq-versions.js';
import type { Topology } from '../topology/topology.js';
import type { Queue } from '../topology/types.js';
import type { Vhost } from '../topology/vhost.js';

interface Host {
  readonly clock: Clock;
  readonly config: AmqpConfig;
  readonly topology: Topology;
  readonly vhost: Vhost;
}

/** The policy of one queue's copy of a message that has a priority or a delivery time. It warns if the queue ignores either. */
export function policyFor(
  { clock, config, topology: { ignored }, vhost }: Host,
  { name, type }: Queue,
  { policy, priority = 0, deliveryTime = 0 }: PublishProperties,
): MessagePolicy | undefined {
  const where = { vhost: vhost.name, queue: name };
  if (type === 'quorum' && priority > 0 && config.rabbitmqVersion === undefined)
    ignored.needsVersion('A quorum queue ignores the priority of a message', '4.0', where);
  if (deliveryTime === 0 || deliveryTime <= clock.now()) return policy;
  if (type !== 'quorum') ignored.check('message annotation', ['x-opt-delivery-time'], where);
  else if (rulesOf(config).delaysByDeliveryTime)
    return { ...policy, dueAt: Math.min(deliveryTime, clock.now() + DURATION_MS_MAX) };
  else ignored.needsVersion('A quorum queue delivers a message before its x-opt-delivery-time', '4.4', where);
  return policy;
}
