/* Every way must give a message the delay, expiry, priority and delivery limit that a plain send on one node gives it. */
import { describe, expect, it } from 'vitest';
import type { MessagePolicy } from '../../../../src/core/message.ts';
import type { QueueSettings, SendResult } from '../../../../src/core/queue-types.ts';
import { message } from '../../../support/core/peer-brokers.ts';
import { BODY, LAYOUTS, Scene, TARGET, type Content, type Layout } from './scene.ts';
import { ALL_WAYS, WAYS, type Part, type Way } from './ways.ts';
import { thinned } from '../../../support/harness/switches.ts';

const DELAY_MS = 5000;
const STRICT = { lowest: 0, normal: 4, highest: 31 };
const GROUPS = { groupKey: { protocol: 'test', defaultKey: '' } };

/** Targets for each setting that decides about an arrival. A new setting does not compile until it is listed. */
const TARGETS: Record<keyof QueueSettings, readonly Partial<QueueSettings>[]> = {
  durable: [{ durable: false, maxPriority: 9, messageTtlMs: 20_000 }],
  maxPriority: [{ maxPriority: 5 }],
  ordering: [{ ordering: STRICT }, { ordering: { ...STRICT, countsDelayed: true }, messageTtlMs: 20_000 }],
  messageTtlMs: [{ messageTtlMs: 90_000 }],
  groupKey: [{ ...GROUPS, maxPriority: 9 }],
  orderedDelayMsMax: [{ ...GROUPS, orderedDelayMsMax: DELAY_MS / 2 }],
  subChannels: [{ ...GROUPS, orderedDelayMsMax: DELAY_MS / 2, subChannels: 'fair' }],
  // These decide whether or where a message is stored.
  maxLength: [],
  maxLengthBytes: [],
  overflow: [],
  dedupWindowMs: [],
  subChannelMarks: [],
  // These concern a message that is in the queue, or no message.
  expiry: [],
  retentionMs: [],
  orderedDelayRaisedAt: [],
  deadLetter: [],
  expiredLeaseTo: [],
  dueTo: [],
  backoff: [],
  standsInFor: [],
  owner: [],
  isInternal: [],
};

const PART_OF: Record<keyof MessagePolicy, Part> = {
  delayMs: 'delay',
  dueAt: 'delay',
  expirationMs: 'ttl',
  maxReceiveCount: 'limit',
  maxReceiveQueue: 'limit',
};

const contentsAt = (now: number): readonly Content[] => [
  { body: BODY },
  { body: BODY, priority: 7, policy: { delayMs: DELAY_MS, expirationMs: 60_000, maxReceiveCount: 3 } },
  { body: BODY, priority: 2, policy: { delayMs: DELAY_MS, dueAt: now + DELAY_MS } },
];

function carried({ body, priority, policy = {} }: Content, parts: readonly Part[]): Content {
  const kept = Object.entries(policy).filter(([key]) => parts.includes(PART_OF[key as keyof MessagePolicy]));
  return {
    body,
    policy: Object.fromEntries(kept),
    priority: parts.includes('priority') ? priority : undefined,
  };
}

/** The terms on which the target holds the message, with times counted from its arrival. */
async function arrive(
  way: Way,
  layout: Layout,
  target: Partial<QueueSettings>,
  pick: (now: number) => Content,
) {
  const scene = new Scene(layout);
  await scene.open(target);
  const { partitions } = scene;
  const start = partitions.clock.now();
  const content = pick(start);
  if (way.isThroughTopic) await scene.addTopic();
  await way.stock?.(scene, content);
  const answer = await (await way.begin(scene, content))();
  const holder = scene.holderOf(TARGET)!;
  for (let i = 0; i < 30 && (await scene.count(TARGET)) === 0; i++) await partitions.pass(i === 0 ? 0 : 100);
  const select = { state: 'any', after: 0 } as const;
  const { messages } = await holder.browse({ channel: TARGET, select, max: 1, maxBytes: 1e9 });
  const { enqueuedAt, expiresAt, delayedTo, maxReceiveCount } = messages[0]!;
  const [result] = Array.isArray(answer) ? (answer as Partial<SendResult>[]) : [];
  if (result?.ok)
    expect
      .soft([result.expiresAt, result.delayedTo], `${layout}: the sender's result`)
      .toEqual([expiresAt, delayedTo]);
  // Its place among later messages of every priority shows its level.
  partitions.clock.advance(DELAY_MS);
  await holder.change([{ do: 'update-queue', channel: TARGET, settings: { groupKey: undefined } }]);
  await holder.send(
    Array.from({ length: 10 }, (_, priority) => message(TARGET, 'later', { priority })),
    { form: 'send' },
  );
  const place = (await holder.peek(TARGET, 11)).findIndex((one) => one.message.body.length === BODY.length);
  await scene.close();
  return {
    enqueuedAt: enqueuedAt - start,
    expiresAt: expiresAt && expiresAt - start,
    delayedTo: delayedTo && delayedTo - start,
    maxReceiveCount,
    place,
  };
}

const PLAIN = WAYS.send['a plain send']!;
const references = new Map<string, ReturnType<typeof arrive>>();

// The amendments change only what is checked.
const WITHOUT_VARIANTS = ALL_WAYS.filter(({ amendments = [] }) =>
  amendments.every((one) => one === 'all-or-nothing'),
);

describe.each(WITHOUT_VARIANTS)('$name', (way) => {
  const targets = Object.values(TARGETS)
    .flat()
    .filter(({ durable }) => durable !== false || way.formName !== 'seek');

  it.each(thinned(targets, 4, WITHOUT_VARIANTS.indexOf(way)))(
    'arrives as a plain send does in a queue with %j',
    async (target) => {
      for (const i of contentsAt(0).keys()) {
        const key = JSON.stringify([target, i, way.carries]);
        if (!references.has(key))
          references.set(
            key,
            arrive(PLAIN, 'one node', target, (now) => carried(contentsAt(now)[i]!, way.carries)),
          );
        const expected = await references.get(key);
        for (const layout of way.layouts ?? LAYOUTS)
          expect
            .soft(await arrive(way, layout, target, (now) => contentsAt(now)[i]!), `${layout}, message ${i}`)
            .toEqual(expected);
      }
    },
  );
});
