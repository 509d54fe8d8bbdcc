import { describe, expect, it } from 'vitest';
import { Books as KafkaBooks, recordId, Register, type Entry } from '../kafka/books.ts';
import { Books as ServiceBusBooks, type Held } from '../service-bus/books.ts';
import { Outcome, Sends } from './sends.ts';

describe('the sends of a ledger', () => {
  it('are owed by a backup only if they were confirmed before it began', () => {
    const sends = new Sends('sends');
    sends.add().outcome.set('confirmed');
    expect(sends.problemsIn([], 0)).toEqual([]);
    expect(sends.problemsIn([], performance.now())).toEqual(['sends: lost: 1 never came: 0']);
  });
});

describe("the Kafka ledger's books", () => {
  const entry = (offset: number, number: number): Entry => ({ offset, body: `records#${number}.` });
  const readOf = (entries: Entry[], partition: number) => ({ partition, from: 0, to: 10, entries });
  type Plant = (first: Entry[], second: Entry[], books: KafkaBooks) => unknown;

  /** Two plain records, a committed, an aborted and an undecided transaction over two partitions, and their consumption. */
  function problemsAfter(plant: Plant): string {
    const books = new KafkaBooks();
    const logs: [Entry[], Entry[]] = [[], []];
    const write = (outcome: Outcome, ...offsets: number[]): void => {
      for (const [partition, offset] of offsets.entries()) {
        const sent = books.records.add(String(partition), outcome);
        sent.id = recordId(partition, offset);
        if (outcome.asOf(0) !== 'aborted') logs[partition]!.push({ offset, body: sent.body });
      }
    };
    write(new Outcome('confirmed'), 0);
    write(new Outcome('confirmed'), 1);
    write(new Outcome('confirmed'), 2, 0);
    write(new Outcome('aborted'), 4);
    write(new Outcome('unknown'), 6, 2);
    books.reads.push(...structuredClone(logs).map(readOf));
    plant(...logs, books);
    return [...books.recordProblems(logs.map(readOf)), ...books.readProblems(logs.map(readOf))].join('\n');
  }

  it('accept a sound history', () => {
    expect(problemsAfter(() => undefined)).toBe('');
  });

  it.each<[string, string, Plant]>([
    ['a lost record', 'lost: 1 never came: 1', (first) => first.splice(1, 1)],
    ['a lost part of a commit', 'lost: 1 never came: 3', (_, second) => second.shift()],
    ['half a transaction', 'lost: 1 never came: 6', (_, second) => second.pop()],
    ['a duplicate', 'repeated: 1', (first) => first.push(entry(9, 1))],
    ['two swapped records', 'reordered: 0', (first) => first.splice(0, 2, entry(0, 1), entry(1, 0))],
    ['a changed offset', '6 has the ids 1/2 and 1/3', (_, second) => second.splice(1, 1, entry(3, 6))],
    ['a changed partition', '0 has the ids 0/0 and 1/0', (first, second) => second.push(first.shift()!)],
    ['a repeated offset', 'offset repeated: 1/2', (_, second) => second.push(entry(2, 7))],
    ['an aborted record', 'unexpected: 4', (first) => first.splice(3, 0, entry(4, 4))],
    [
      'a dirty read',
      'read differs',
      (_, __, { reads }) => reads.push({ ...readOf([entry(4, 4)], 0), from: 4, to: 5 }),
    ],
    ['a read with a gap', 'read differs', (_, __, { reads }) => reads.push(readOf([], 1))],
    [
      'records that the group skipped',
      'partition 1: lost: 2 never came: 0, 2',
      (_, __, { reads }) => reads.pop(),
    ],
  ])('show %s', (_, problem, plant) => {
    expect(problemsAfter(plant)).toContain(problem);
  });

  it('allow an offset to be only the last confirmed one, or one without an answer', async () => {
    const register = new Register('group');
    register.committing(1)();
    register.committing(2);
    register.committing(3)();
    const stale = register.observe(async () => {
      register.committing(4)();
      return 1;
    });
    await expect(stale).rejects.toThrow('committed offset lost: group is 1, not 3 or 2 or 4');
  });
});

describe("the Service Bus ledger's books", () => {
  it('show what is lost, repeated, revived or written without a commit', () => {
    const held = (body: string, stamp = ''): Held => ({ body, stamp, state: 'active', sequence: 1 });
    const books = new ServiceBusBooks();
    for (let i = 0; i < 3; i++) books.addOrder('a').outcome.set('confirmed');
    for (const state of ['confirmed', 'aborted', 'confirmed'] as const) {
      books.stamps.add().outcome.set(state);
      books.reminders.add().outcome.set(state);
    }
    books.committed('a', 3);
    const holdings = {
      states: { a: { version: 2, next: 2, deferred: { 'orders#1.': 1 } } },
      orders: [held('orders#1.')],
      receipts: [held('orders#0.', 'stamps#0.'), held('orders#0.', 'stamps#1.')],
      reminders: [held('reminders#0.'), { ...held('reminders#1.'), state: 'scheduled' as const }],
    };
    expect(books.problemsIn(holdings, Infinity)).toEqual([
      'orders: repeated: 0 was gone for good, and came back',
      'orders: lost: 1 never came: 2',
      'stamps: unexpected: 1 was aborted, and came',
      'stamps: lost: 1 never came: 2',
      'reminders: unexpected: 1 was aborted, and came',
      'reminders: lost: 1 never came: 2',
      'reminders#0. is no longer scheduled',
      'the state of a went back to version 2',
      'orders#1. should be deferred as 1, but is active',
    ]);
  });
});
