import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { nextTurn } from '../../base/turn.ts';
import { inputOf } from './connection-input.ts';

function open() {
  const read: string[] = [];
  const stream = new PassThrough().on('data', (chunk) => read.push(String(chunk)));
  return { stream, read, input: inputOf(stream) };
}

it('reads again only when the last reason has ended, and names the most serious first', async () => {
  const { stream, read, input } = open();
  input.set('bulk-input', true);
  input.waitFor('time-slice');
  input.waitFor('quota');
  stream.write('a');
  expect(input.reasons).toEqual(['quota', 'bulk-input']);
  input.waitFor(undefined);
  await nextTurn();
  expect(read).toEqual([]);
  input.set('bulk-input', false);
  await nextTurn();
  expect(read).toEqual(['a']);
  expect(input.reasons).toBeUndefined();
});

it('keeps bytes that are put back for the next reader, without ending a pause', async () => {
  const { read, input } = open();
  await nextTurn();
  input.putBack(Buffer.from('b'));
  input.set('opening', true);
  input.putBack(Buffer.from('a'));
  await nextTurn();
  expect(read).toEqual([]);
  input.set('opening', false);
  await nextTurn();
  expect(read.join('')).toBe('ab');
});

it('ignores present and later reasons once it has stopped pausing', () => {
  const { stream, input } = open();
  input.set('quota', true);
  input.stopPausing();
  input.waitFor('unread-output');
  expect(stream.isPaused()).toBe(false);
  expect(input.reasons).toBeUndefined();
});

it.each([
  ['quota', ['a', 'b']],
  ['outage', []],
] as const)('hands over what was read before a close, when paused for %s', (reason, expected) => {
  const { stream, read, input } = open();
  input.set(reason, true);
  stream.write('a');
  stream.write('b');
  stream.destroy();
  expect(input.takeUnread().map(String)).toEqual(expected);
  expect(read).toEqual([]);
});
