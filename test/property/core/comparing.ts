import { expect } from 'vitest';
import type { Delivery, LeaseToken } from '../../../src/core/queue-types.ts';
import type { Inside, Seen } from '../../support/core/inside.ts';
import { readLabel } from '../../support/core/inside.ts';
import type { QueueModel } from './queue-model.ts';
import { baseOf, isGroup } from './queue-model.ts';
import { same, seenOf, shortOf } from './queue-views.ts';

export interface Handed {
  readonly delivery: Delivery;
  readonly leaseMs: number;
  readonly batch: object;
  /** Its consumer accepts messages before they are durable. */
  readonly early?: boolean;
}

export interface Token {
  readonly text: string;
  readonly token: LeaseToken;
}

/**
 * Applies the deliveries to the model one by one, and checks that each was next in order. Then removes each queue's overflow,
 * which may move to another queue and be delivered there. Returns the lease tokens.
 */
export function takeHanded(model: QueueModel, all: readonly Handed[], now: number): Token[] {
  const tokens: Token[] = [];
  let left = all;
  const isReady = ({ delivery }: Handed): boolean => {
    const m = model.messages.get(readLabel(delivery.message.body));
    return m?.state === 'ready' && m.channel === delivery.channel;
  };
  for (let dropped = true; dropped;) {
    tokens.push(...takeReady(model, left.filter(isReady), now));
    const taken = new Set(tokens.map(({ text }) => text));
    left = left.filter(({ delivery }) => !taken.has(readLabel(delivery.message.body)));
    dropped = model.trim();
    model.land(model.held);
  }
  // Reports a message that does not exist at all.
  return [...tokens, ...takeReady(model, left, now)];
}

function takeReady(model: QueueModel, all: readonly Handed[], now: number): Token[] {
  const tokens: Token[] = [];
  const handed = [...all].sort((a, b) => a.delivery.sequence - b.delivery.sequence);
  const together = new Set(handed.map(({ delivery }) => readLabel(delivery.message.body)));
  const lockedBy = new Map<string, object>();
  for (const { delivery, leaseMs, batch } of handed) {
    const text = readLabel(delivery.message.body);
    const m = model.messages.get(text);
    if (m?.state !== 'ready') expect.fail(`${text} was delivered and is ${m?.state ?? 'gone'}`);
    if (model.locked(m.channel) && lockedBy.get(m.channel) !== batch) {
      expect.fail(`${text} was delivered while ${m.channel} has a message in flight`);
    }
    lockedBy.set(m.channel, batch);
    const before = model.in(m.channel).filter((o) => o.state === 'ready' && o.priority >= m.priority);
    for (const other of before) {
      const better = other.priority > m.priority && !together.has(other.text);
      const overtaken =
        better || (isGroup(m.channel) && other.sequence > 0 && other.sequence < delivery.sequence);
      if (overtaken) expect.fail(`${text} was delivered before ${other.text}`);
    }
    if (m.sequence > 0) expect(delivery.sequence).toBe(m.sequence);
    m.count++;
    m.attempt = delivery.attempt;
    m.wasOut = true;
    m.hasUnknownHolder = false;
    m.sequence = delivery.sequence;
    expect([text, delivery.receiveCount]).toEqual([text, m.count]);
    expect(delivery.channel).toBe(m.channel);
    expect(delivery.message.body.length).toBe(m.bodyBytes);
    expect(delivery.enqueuedAt).toBe(m.enqueuedAt);
    expect(delivery.expiresAt).toBe(m.expiresAt);
    expect(delivery.reRoutedFrom).toBe(m.reRoutedFrom);
    const { channel, sequence, attempt } = delivery;
    tokens.push({ text, token: { channel, sequence, attempt } });
    m.state = 'inFlight';
    m.leaseEndsAt = leaseMs > 0 ? now + leaseMs : 0;
    if (leaseMs < 0) model.remove(m);
  }
  return tokens;
}

/** Checks that the broker's messages equal the model's. `last` holds each grouped queue's highest sequence so far. */
export function compare(model: QueueModel, inside: Inside, last: Map<string, number>): void {
  const found = new Map<string, Seen>();
  const highest = new Map(last);
  for (const seen of inside.messages) {
    if (found.has(seen.text)) expect.fail(`${seen.text} is there twice`);
    found.set(seen.text, seen);
    const m = model.messages.get(seen.text);
    if (m === undefined) expect.fail(`${seen.text} is ${seen.state} in ${seen.channel}; it should be gone`);
    const base = baseOf(m.channel);
    if (m.sequence === 0) {
      m.sequence = seen.sequence;
      const before = last.get(base) ?? 0;
      if (seen.sequence <= before) expect.fail(`${seen.text} got sequence ${seen.sequence} after ${before}`);
    }
    // A sequence number that was assigned but not committed may be reused if its commit fails.
    if (seen.state !== 'pending') highest.set(base, Math.max(highest.get(base) ?? 0, seen.sequence));
    same(shortOf(seen), seenOf(m));
  }
  for (const [base, sequence] of highest) last.set(base, sequence);
  for (const m of model.messages.values()) {
    if (!found.has(m.text)) expect.fail(`${m.text} is gone; it should be ${m.state} in ${m.channel}`);
  }
  for (const [channel, ready] of inside.ready) {
    if (!isGroup(channel)) continue;
    const sequences = ready.map((seen) => seen.sequence);
    same([channel, ...sequences], [channel, ...[...sequences].sort((a, b) => a - b)]);
  }
}
