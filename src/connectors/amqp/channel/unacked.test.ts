import { expect, it } from 'vitest';
import { SeededIds } from '../../../base/ids.ts';
import { UnackedDeliveries, type Unacked } from './unacked.ts';

it.each([1, 1_000_000])('lists the tags up to a given tag, with gaps of up to %i and rollbacks', (gap) => {
  const random = new SeededIds(gap);
  const unacked = new UnackedDeliveries();
  let model: number[] = [];
  let taken: [number, Unacked][] = [];
  for (let step = 0, last = 0; step < 5000; step++) {
    const choice = random.below(10);
    const tag = model[random.below(Math.max(1, model.length))];
    if (choice < 6 || tag === undefined) {
      model.push((last += 1 + random.below(gap)));
      unacked.add(last, { sequence: last } as Unacked);
    } else if (choice < 9) {
      const tags = choice === 6 ? [tag] : model.filter((one) => one <= tag);
      if (choice > 6) expect(unacked.upTo(tag)).toEqual(tags);
      taken = tags.map((one) => [one, unacked.take(one)]);
      model = model.filter((one) => !tags.includes(one));
      expect(() => unacked.upTo(tag)).toThrow(`unknown delivery tag ${tag}`);
    } else {
      unacked.restore(taken);
      model = [...model, ...taken.splice(0).map(([one]) => one)].sort((a, b) => a - b);
    }
    expect(unacked.upTo(0)).toEqual(model);
  }
});
