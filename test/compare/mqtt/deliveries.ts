/* A PUBLISH that a client has received, and its line in a view. */
import type { View } from '../suite.ts';
import type { Qos } from './steps.ts';

export interface Delivery {
  /** See `Message.id`. */
  readonly id: number;
  readonly topic: string;
  readonly qos: Qos;
  readonly retain?: true | undefined;
  readonly dup?: true | undefined;
  /** An earlier connection got this message with the same packet identifier. */
  readonly samePacketId?: true | undefined;
  readonly subscriptionIds?: readonly number[] | undefined;
  /** `right` if it is what remains of the Message Expiry Interval. */
  readonly expiry?: number | 'right' | undefined;
  readonly properties?: string | undefined;
}

const FIELDS = [
  'id',
  'topic',
  'qos',
  'retain',
  'dup',
  'samePacketId',
  'subscriptionIds',
  'expiry',
  'properties',
];

/** QoS 0 may overtake the other levels, so it has an observer of its own. */
export function deliveryObservers(client: string): readonly [string, string] {
  return [`${client} got with QoS 0`, `${client} got with QoS 1 or 2`];
}

/** Retained messages have no order across topics, so each run of them is sorted. */
function withRetainedSorted(deliveries: readonly Delivery[]): Delivery[] {
  const runs: Delivery[][] = [];
  for (const one of deliveries) {
    if (one.retain && runs.at(-1)?.[0]?.retain) runs.at(-1)!.push(one);
    else runs.push([one]);
  }
  return runs.flatMap((run) => run.sort((a, b) => Number(a.topic > b.topic) - Number(a.topic < b.topic)));
}

export function viewOfDeliveries(client: string, deliveries: readonly Delivery[]): View {
  return Object.fromEntries(
    deliveryObservers(client).map((observer, level) => [
      observer,
      withRetainedSorted(deliveries.filter(({ qos }) => Math.min(qos, 1) === level)).map((one) =>
        JSON.stringify(one, FIELDS),
      ),
    ]),
  );
}

export function deliveriesIn(view: View, client: string): Delivery[] {
  return deliveryObservers(client).flatMap((observer) =>
    (view[observer] ?? []).map((line) => JSON.parse(line) as Delivery),
  );
}
