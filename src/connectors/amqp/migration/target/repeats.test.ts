import { expect, it } from 'vitest';
import type { Requests } from '../steps.ts';
import { RepeatCounter } from './repeats.ts';

function batch(from: number, to: number, interruption?: 'new' | 'earlier', body?: string): Requests['store'] {
  const messages = Array.from({ length: to - from }, (_, at) => ({
    exchange: '',
    routingKey: 'jobs',
    redelivered: true,
    properties: '',
    body: body ?? String(from + at),
  }));
  return { source: 'old', vhost: '/', name: 'jobs', messages, interruption };
}

it('counts only the repeats, although RabbitMQ marks its whole backlog as redelivered', () => {
  const counter = new RepeatCounter();
  expect(counter.count(batch(0, 50_000, 'new'), 0)).toBe(0);
  expect(counter.count(batch(49_916, 49_917, 'new'), 50_000)).toBe(1);
  expect(counter.count(batch(49_917, 100_000, 'earlier'), 50_001)).toBe(83);
});

it('counts each of many equal messages at most once for an interruption', () => {
  const counter = new RepeatCounter();
  counter.count(batch(0, 10, 'new', 'same'), 0);
  expect(counter.count(batch(0, 100, 'new', 'same'), 10)).toBe(10);
  expect(counter.count(batch(0, 100, 'earlier', 'same'), 110)).toBe(0);
});

it('assumes the worst only if Polymq has restarted during an interruption', () => {
  expect(new RepeatCounter().count(batch(70, 200), 70)).toBe(0);
  expect(new RepeatCounter().count(batch(70, 200, 'new'), 70)).toBe(70);
});
