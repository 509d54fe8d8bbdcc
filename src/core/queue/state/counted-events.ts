/** The events that each queue counts. */
export const COUNTED_EVENTS = [
  'sent',
  'delivered',
  'acknowledged',
  'returned',
  'expired',
  'deadLettered',
] as const;

export type CountedEvent = (typeof COUNTED_EVENTS)[number];
