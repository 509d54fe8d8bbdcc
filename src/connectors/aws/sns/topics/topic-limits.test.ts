import { expect, it } from 'vitest';
import { checkFilterCount } from '../filters/filter-limits.ts';
import { checkSubscriptionCount, checkTopicCount } from './topic-limits.ts';

const countOf = (count: number) => ({ topicCount: () => count, subscriptionCount: () => count });

it.each([
  ['standard', false, 100_000],
  ['FIFO', true, 1_000],
])('a %s topic beyond the limit fails with TopicLimitExceeded', (kind, fifo, max) => {
  checkTopicCount(countOf(max - 1), fifo);
  expect(() => checkTopicCount(countOf(max), fifo)).toThrow(`At most ${max} ${kind} topics are allowed.`);
});

it.each([
  ['standard', false, 12_500_000],
  ['FIFO', true, 100],
])('a %s topic accepts subscriptions up to its limit, and no more', (kind, fifo, max) => {
  const topic = { name: 't', fifo };
  checkSubscriptionCount(countOf(max - 1), topic);
  expect(() => checkSubscriptionCount(countOf(max), topic)).toThrow(
    `A ${kind} topic can have at most ${max} subscriptions.`,
  );
});

it('a topic below its own limit gets no filter policy once there are 10,000 in all', () => {
  const countOfAll = (filterCount: number) => ({ topicFilterCount: () => 0, filterCount });
  checkFilterCount(countOfAll(9_999), 't');
  expect(() => checkFilterCount(countOfAll(10_000), 't')).toThrow('10000 across all topics.');
});
