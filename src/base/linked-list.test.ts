import { expect, it } from 'vitest';
import { SeededIds } from './ids.ts';
import { LinkedList, type Link } from './linked-list.ts';

it('behaves like a Set while values are added and removed, some of them twice', () => {
  const random = new SeededIds(7);
  const [list, model] = [new LinkedList<number>(), new Set<number>()];
  const links: Link<number>[] = [];
  for (let step = 0; step < 3000; step++) {
    const leaving = random.below(5) === 0 ? undefined : links.at(-1 - random.below(4));
    if (leaving === undefined) {
      links.push(list.push(step));
      model.add(step);
    } else {
      list.remove(leaving);
      model.delete(leaving.value);
    }
    expect([list.size, list.values()]).toEqual([model.size, [...model]]);
  }
});
