// Watches early dispatch inside the nodes and aims faults at it, because no client can see whether a message was stored when it was delivered.
import { Holdings } from '../../../../src/cluster/facade/holdings.ts';
import { OwnPartition } from '../../../../src/cluster/partitions/own-partition.ts';
import { PatientSend } from '../../../../src/core/queue/enqueue/patient-send.ts';
import { channelOf } from './host.ts';
import type { VirtualRuntime } from '../connectors/runtime.ts';
import { WAITING_QUEUES } from './workloads/waiting-consumers.ts';
import type { AmqpWorld } from './world.ts';

/** These queues are never deleted, which would start their sequences again. */
const LASTING = new Set(WAITING_QUEUES.map(({ name }) => channelOf(name)));

export function watchEarlyDispatch(world: AmqpWorld, runtime: VirtualRuntime): void {
  const acknowledged = Reflect.get(PatientSend.prototype, 'acknowledged');
  runtime.replace(PatientSend.prototype, 'acknowledged', function (this: PatientSend) {
    world.reach('a publish is confirmed by its acknowledgement');
    acknowledged.call(this);
  });

  // The entry of a patient send stays on its leader for the longest time.
  let sending: number | undefined;
  const send = Reflect.get(OwnPartition.prototype, 'send');
  runtime.replace(OwnPartition.prototype, 'send', function (this: OwnPartition, messages, options) {
    sending = messages.some(({ channel }) => LASTING.has(channel)) ? this.number : undefined;
    const answer = send.call(this, messages, options);
    sending = undefined;
    return answer;
  });
  const limitWait = Reflect.get(PatientSend.prototype, 'limitWait');
  runtime.replace(PatientSend.prototype, 'limitWait', function (this: PatientSend, clock) {
    if (sending !== undefined && world.random.chance(0.5)) world.faults.provokeAtOnce(sending);
    limitWait.call(this, clock);
  });

  const reclaim = Reflect.get(OwnPartition.prototype, 'reclaim');
  runtime.replace(OwnPartition.prototype, 'reclaim', function (this: OwnPartition, claim, holder) {
    const before = this.journal.position;
    const answer = reclaim.call(this, claim, holder);
    if ((claim.entries?.length ?? 0) > 0 && this.journal.position > before)
      world.reach("an early delivery is restored from its consumer's node");
    return answer;
  });

  const bodies = new Map<string, string>();
  const received = Reflect.get(Holdings.prototype, 'received');
  runtime.replace(Holdings.prototype, 'received', function (this: Holdings, deliveries, ...rest) {
    for (const { channel, sequence, message } of deliveries.filter((one) => LASTING.has(one.channel))) {
      const place = `sequence ${sequence} of ${channel}`;
      const body = Buffer.from(message.body).toString();
      const other = bodies.get(place) ?? body;
      if (other !== body) world.violate('tokens', `${other} and ${body} have both had ${place}`);
      bodies.set(place, body);
    }
    received.call(this, deliveries, ...rest);
  });
}
