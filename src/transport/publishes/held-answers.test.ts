import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { DeliverySources } from './delivery-sources.ts';
import { ANSWER_HOLD_MS, HELD_ANSWERS_MAX, HeldAnswers } from './held-answers.ts';

function clientWith(unsettled: number[]) {
  const clock = new ManualClock();
  const answers = new HeldAnswers(new DeliverySources([{ clock, unsettled: () => unsettled }]));
  const released: string[] = [];
  const refuse = (number: number) =>
    answers.hold(number, (mustKeep) => released.push(`${number} ${mustKeep ? 'keeps' : 'removes'}`));
  const wait = () => {
    clock.advance(ANSWER_HOLD_MS);
    return nextTurn();
  };
  return { answers, released, refuse, wait };
}

it('answers at once if the client holds no message that may be the original', () => {
  const { released, refuse } = clientWith([1]);
  refuse(1);
  expect(released).toEqual(['1 keeps']);
});

it('keeps the messages of a slow client that does not wait for the answer', async () => {
  const unsettled = [0, 0, 0];
  const { released, refuse, wait } = clientWith(unsettled);
  refuse(1);
  while (unsettled.length > 0) {
    expect(released).toEqual([]);
    unsettled.pop();
    await wait();
  }
  expect(released).toEqual(['1 keeps']);
});

it('answers a client that waits, although it goes on with later messages and refusals', async () => {
  const unsettled = [0, 0];
  const { released, refuse, wait } = clientWith(unsettled);
  refuse(1);
  unsettled.splice(1, 1, 1, 1);
  refuse(2);
  await wait();
  unsettled.pop();
  refuse(3);
  await wait();
  expect(released).toEqual(['1 removes']);
  await wait();
  expect(released).toEqual(['1 removes', '2 removes', '3 removes']);
});

it('answers before a close, and keeps the messages', () => {
  const { answers, released, refuse } = clientWith([0]);
  refuse(1);
  answers.releaseAll();
  expect(released).toEqual(['1 keeps']);
});

it('answers at once, and keeps the messages, if it holds too many answers', () => {
  const { released, refuse } = clientWith([0]);
  for (let number = 1; number <= HELD_ANSWERS_MAX + 1; number++) refuse(number);
  expect(released).toEqual([`${HELD_ANSWERS_MAX + 1} keeps`]);
});
