/* The first seeds, which are all that a short run takes, have no quota and no version of RabbitMQ, and few share groups. */
import { afterAll, expect, it } from 'vitest';
import { Explorer, formatFailure } from './explorer.ts';
import { hasShape } from './generate/compose.ts';
import { thinned } from '../support/harness/switches.ts';

const explorer = new Explorer();
afterAll(() => explorer.close());

const SHAPES = [
  'shareGroups limits',
  'shareGroups locks killed',
  'versions 4.3',
  'quotas deadLetters',
  'quotas moves',
];

it.each(thinned(SHAPES, 3, 1))(
  'keeps every message of the shape %s',
  async (shape) => {
    let seed = 0;
    while (!hasShape(seed, shape)) seed++;
    const failure = await explorer.run(await explorer.generate(seed));
    if (failure) expect.fail(formatFailure(failure));
  },
  600_000,
);
