/* Shapes in which clients do not take turns. */
import {
  DEAD_LETTER_WAYS,
  EXCHANGE_WAYS,
  PUBLISH_WAYS,
  RELAY_CLIENTS,
  SENDERS,
  type Busy,
  type Relay,
  type Traffic,
  type Way,
  type Worker,
} from '../../race-script.ts';
import { isPossible } from '../../model/races.ts';
import type { Builder } from '../builder.ts';

/** These reach the same queues. */
const RABBITMQ_CLIENTS = ['amqp', 'amqp-confirms', 'amqp10', 'stomp'] as const;

function relay(b: Builder, via: Relay['via']): Relay {
  const partners = RABBITMQ_CLIENTS.some((one) => one === via) ? RABBITMQ_CLIENTS : [];
  return {
    is: 'relay',
    name: b.newName('relay'),
    via,
    to: b.oneIn(2) ? b.pick([via, via, via, ...partners]) : undefined,
    prefetch: b.pick([5, 20, 50]),
    workMs: b.maybe(5, 50),
  };
}

function worker(b: Builder): Worker {
  return {
    is: 'worker',
    name: b.newName('worker'),
    qos: b.pick([1, 1, 1, 2]),
    holds: b.pick([2, 3, 8]),
    acks: b.maybe(1),
    other: b.pick(['clean', 'clean', 'persistent', undefined]),
    disconnects: b.maybe(true),
  };
}

/** Only workers hold their messages through a kill. */
export function drawBusy(b: Builder, isKill: boolean): Busy {
  const order: Busy =
    b.model.setup.isCluster && !isKill
      ? { first: b.pick(['clients', 'clients', 'controller', undefined]) }
      : {};
  const traffic: Traffic[] = b.several([3], () => worker(b));
  if (!isKill) {
    traffic.push(...RELAY_CLIENTS.filter(() => !b.oneIn(4)).map((via) => relay(b, via)));
    traffic.push(
      ...b.several([2], () => ({ is: 'sender', name: b.newName('sender'), via: b.pick(SENDERS) }) as const),
    );
  }
  return {
    ...order,
    isSlow: (order.first !== undefined && !b.oneIn(3)) || undefined,
    traffic: traffic.filter((one) => isPossible(b.model, one, order)),
  };
}

export function busyStop(b: Builder, how: string): void {
  b.add({ do: how === 'kill' ? 'kill' : 'restart', ...drawBusy(b, how === 'kill') });
}

/** Few ways at a time, because a queue that is never empty makes no race with `if-empty`. */
export function retirement(b: Builder, variety: string): void {
  const [source, condition] = variety.split(' ');
  const isMandatory = source === 'mandatory';
  const choices: readonly Way[] =
    source === 'dead-letters' ? DEAD_LETTER_WAYS : [...PUBLISH_WAYS, ...(isMandatory ? [] : EXCHANGE_WAYS)];
  const ifEmpty = condition === 'if-empty' || undefined;
  const ways = choices.map((way) => ({ way, step: b.pick([0, 1, 2]) }));
  for (const step of new Set(ways.map((one) => one.step)))
    b.add({
      do: 'retire',
      name: b.newName('retired'),
      ways: ways.flatMap((one) => (one.step === step ? [one.way] : [])),
      afterMs: b.several([6], () => b.pick(b.oneIn(2) ? [0, -1, 1] : [-16, -8, -4, -2, 2, 4, 8, 40])),
      ifEmpty,
      isMandatory: isMandatory || undefined,
      isRemote: (b.model.setup.isCluster && b.oneIn(2)) || undefined,
    });
}
