import type { Fate, Order } from './types.ts';

/** Whether the broker must still have the message. */
export function isOwed({ outcome, transaction, isAcking }: Fate): boolean {
  return !isAcking && (outcome === 'confirmed' || transaction?.isVisible === true);
}

/** Moves the message's group on to it. Returns the messages that it should not have come before or after. */
export function takeTurn(
  order: Order,
  number: number,
  { group, outcome, lease, wasDelivered }: Fate,
  isDisturbed: boolean,
): ['before' | 'after', number][] {
  // A leader that crashes may forget a delivery.
  const mayBeRepeat = wasDelivered === true && isDisturbed;
  if (outcome === 'abandoned' || (mayBeRepeat && number <= group.lastDelivered)) return [];
  const mayGoBack = order === 'strict' && lease !== undefined;
  const wrong: ['before' | 'after', number][] = [];
  if (number <= group.lastDelivered && !mayGoBack) wrong.push(['after', group.lastDelivered]);
  for (const [earlier, fate] of group.waiting) {
    if (earlier >= number) break;
    if (earlier > group.lastDelivered && isOwed(fate)) wrong.push(['before', earlier]);
  }
  group.lastDelivered = number;
  return wrong;
}
