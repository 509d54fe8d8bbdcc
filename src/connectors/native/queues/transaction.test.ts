import { describe, expect, it } from 'vitest';
import { Holder } from '../../../base/memory/holder.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { Delivery } from '../../../core/queue-types.ts';
import { Transaction, type Taken } from './transaction.ts';

const delivery = (sequence: number): Delivery =>
  ({ channel: 'q' as ChannelName, sequence, attempt: 1, message: { body: new Uint8Array() } }) as Delivery;
const transactionOf = (...sequences: readonly number[]) =>
  new Transaction('t', sequences.map(delivery), new Holder());
const sequencesOf = ({ deliveries }: Taken) => deliveries.map(({ sequence }) => sequence);

describe('a transaction', () => {
  it('is complete when the last message is taken', () => {
    expect(transactionOf().isComplete).toBe(true);
    const transaction = transactionOf(1, 2);
    expect(transaction.isComplete).toBe(false);
    expect(sequencesOf(transaction.take([1]))).toEqual([1]);
    expect(transaction.sequences()).toEqual([2]);
    transaction.take();
    expect(transaction.isComplete).toBe(true);
  });

  it('reports unknown sequences and takes each message once', () => {
    const transaction = transactionOf(1);
    const taken = transaction.take([1, 1, 9]);
    expect(sequencesOf(taken)).toEqual([1]);
    expect(taken.unknown).toEqual([9]);
    expect(transaction.take([1]).unknown).toEqual([1]);
  });

  it('takes back what could not be settled', () => {
    const transaction = transactionOf(1);
    transaction.putBack(transaction.take());
    expect(transaction.sequences()).toEqual([1]);
  });

  it('returns all open messages when all are taken, even after a range', () => {
    const transaction = transactionOf(9, 3, 4);
    expect(transaction.sequences()).toEqual([9, 3, 4]);
    const all = transaction.take();
    expect(sequencesOf(all)).toEqual([9, 3, 4]);
    expect(sequencesOf(transaction.take())).toEqual([]);
    transaction.putBack(all);
    expect(sequencesOf(transaction.take([4]))).toEqual([4]);
    const rest = transaction.take();
    expect(sequencesOf(rest)).toEqual([9, 3]);
    expect(rest.unknown).toEqual([]);
  });
});
