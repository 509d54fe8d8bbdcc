import { expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { nextTurn } from '../../base/turn.ts';
import { UnconfirmedKeys } from './unconfirmed-keys.ts';

function open() {
  const clock = new ManualClock();
  const questions: PromiseWithResolvers<undefined>[] = [];
  const keys = new UnconfirmedKeys(
    clock,
    () => questions[questions.push(Promise.withResolvers()) - 1]!.promise,
  );
  return { clock, questions, keys };
}

it('confirms only the changes that it had when it asked', async () => {
  const { questions, keys } = open();
  keys.add('early');
  keys.add('again');
  expect(keys.confirmed('other')).toBeUndefined();
  const early = keys.confirmed('early');
  expect(keys.confirmed()).toBe(early);
  keys.add('again');
  questions[0]!.resolve(undefined);
  await early;
  expect(keys.confirmed('early')).toBeUndefined();
  expect(keys.confirmed('again')).toBeInstanceOf(Promise);
  expect(questions).toHaveLength(2);
});

it('asks by itself until it has an answer, and then no more', async () => {
  const { clock, questions, keys } = open();
  const pass = async () => {
    await nextTurn();
    clock.advance(1_000);
  };
  keys.add('key');
  await pass();
  await pass();
  expect(questions).toHaveLength(1);
  questions[0]!.reject(new Error('No leader'));
  await pass();
  questions[1]!.resolve(undefined);
  await pass();
  expect(keys.confirmed()).toBeUndefined();
  expect(questions).toHaveLength(2);
});
