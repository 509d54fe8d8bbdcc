import * as fc from 'fast-check';

export const GROUPS = ['a', 'b', 'c'] as const;

const group = fc.constantFrom(...GROUPS);
/** Chooses among the messages that fit the step. */
const pick = fc.nat({ max: 20 });
const few = <T>(item: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(item, { maxLength: 3 });
const does = <const Name, T>(name: Name, weight: number, fields: { [K in keyof T]: fc.Arbitrary<T[K]> }) => ({
  weight,
  arbitrary: fc.record(fields, { noNullPrototype: true }).map((rest) => ({ do: name, ...(rest as T) })),
});

const call = fc.oneof(
  does('commit', 8, {
    settlements: few(
      fc.record({
        pick,
        outcome: fc.constantFrom('ack', 'nack', 'reject', 'park', 'park'),
        isReplaced: fc.boolean(),
      }),
    ),
    sends: few(fc.record({ group, isDelayed: fc.constantFrom(false, false, false, true) })),
    cancels: fc.constantFrom(false, false, true),
    states: few(fc.record({ group, isRemoved: fc.constantFrom(false, false, true) })),
    isRefused: fc.constantFrom(false, false, false, false, false, true),
  }),
  does('acquire', 1, { group: fc.option(group, { freq: 2, nil: undefined }) }),
  does('receive', 6, { group, max: fc.integer({ min: 1, max: 3 }) }),
  does('unpark', 2, { pick }),
  does('settle', 2, { pick, outcome: fc.constantFrom('ack', 'nack', 'uncounted', 'reject') }),
  does('unlock', 1, { group, expires: fc.boolean() }),
  does('end-delays', 1, {}),
);

/**
 * `probed`: a second broker is started from the journal after each of the call's entries. `failed`: its first write fails.
 * `checkpointed`: a checkpoint and a compaction begin while it is pending.
 */
const way = fc.constantFrom('plain', 'plain', 'probed', 'failed', 'checkpointed');

const step = fc.oneof(
  { weight: 12, arbitrary: fc.record({ call, way }) },
  { weight: 1, arbitrary: fc.record({ restart: fc.constantFrom('crash', 'close', 'export') }) },
);

export const commitSteps = fc.array(step, { maxLength: 50, size: 'max' });

type Made<T> = T extends fc.Arbitrary<infer Value> ? Value : never;
export type Call = Made<typeof call>;
export type Way = Made<typeof way>;
export type Step = Made<typeof step>;
