import { expect, it } from 'vitest';
import { nearMiss } from './near-filters.ts';

it.each([
  ['home/+', 'home/kitchen/temp', 'more levels'],
  ['home/+/temp', 'home/kitchen', 'too few levels'],
  ['Home/#', 'home/kitchen', 'case-sensitive'],
  ['/house/#', 'house/kitchen', 'empty level'],
  ['home/kitchen', 'home/kitchen/', 'empty level'],
  ['#', '$device/1', "begins with '$'"],
  ['home/+', 'home.kitchen', 'separated'],
  ['home/*', 'home/kitchen', 'wildcards'],
  ['sensors/#', 'sensor/1/temp', "'sensor' is not 'sensors'"],
])('says why %s misses %s', (filter, topic, why) => {
  expect(nearMiss(filter, topic)).toContain(why);
});

it.each([
  ['home/+', 'office/desk'],
  ['devices/lamp-17', 'devices/lamp-18'],
])('does not call %s near to %s', (filter, topic) => {
  expect(nearMiss(filter, topic)).toBeUndefined();
});
