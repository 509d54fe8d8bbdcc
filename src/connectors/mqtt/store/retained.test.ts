import { expect, it } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { MemoryAccount } from '../../../base/memory/account.ts';
import type { MqttConfig } from '../config.ts';
import { Retained, type RetainedMessage } from './retained.ts';

const MESSAGE = { bytes: Buffer.alloc(1), message: { expiresAt: 0 } } as unknown as RetainedMessage;
const TOPICS = Array.from({ length: 2000 }, (_, i) => `d/${i}/s`).sort();

function filled(): Retained {
  const retained = new Retained(
    {} as MqttConfig,
    new ManualClock(),
    { write: () => undefined },
    new MemoryAccount(new ManualClock()),
  );
  for (const topic of ['c/1/s', ...TOPICS, 'e/1/s']) retained.set(topic, MESSAGE);
  return retained;
}

it('can pause a search that finds nothing', () => {
  const steps = [...filled().topicsMatching('d/+/x')];
  expect(steps.length).toBeGreaterThan(10);
  expect(new Set(steps)).toEqual(new Set([undefined]));
});

it('finds each topic once while others are set and deleted', () => {
  const retained = filled();
  const found: string[] = [];
  for (const topic of retained.topicsMatching('d/+/s')) {
    if (topic === undefined) continue;
    if (found.push(topic) % 3 === 0) retained.set(`d/${found.length}/other`, MESSAGE);
    else retained.set(topic, undefined);
  }
  expect(found).toEqual(TOPICS);
});
