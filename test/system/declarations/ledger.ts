// Traffic during an edit: on paths that both files have, and to queues that leave the file.
import { expect } from 'vitest';
import { randomFrom } from '../../support/harness/random.ts';
import { Dice } from './generate/dice.ts';
import type { File } from './generate/files.ts';
import type { Site } from './rig.ts';

/** Keeps the senders from taking all of the CPU. */
const PAUSE_MS = 5;

/** The kind and the name of a resource. */
type End = readonly [kind: string, name: string];

/** What a message that is published to the first end reaches. */
const PATHS: readonly (readonly [End, End])[] = [
  [
    ['amqp-exchange', 'ledger'],
    ['amqp-queue', 'ledger'],
  ],
  [
    ['sns-topic', 'ledger'],
    ['sqs-queue', 'ledger-sns'],
  ],
  [
    ['eventbridge-bus', 'ledger'],
    ['sqs-queue', 'ledger-bus'],
  ],
  [
    ['pubsub-topic', 'ledger'],
    ['pubsub-subscription', 'ledger'],
  ],
  [
    ['servicebus-topic', 'ledger'],
    ['servicebus-subscription', 'kept'],
  ],
  [
    ['kafka-topic', 'ledger'],
    ['sqs-queue', 'ledger-kafka'],
  ],
  [
    ['sqs-queue', 'ledger-source'],
    ['sqs-queue', 'ledger-target'],
  ],
];
const LEAVING = ['sqs-queue', 'amqp-queue', 'servicebus-queue', 'native-queue'].map((kind): End => [
  kind,
  'leaving',
]);

/** Each choice lets the ledger's messages through. */
function listsOf(d: Dice, isFirst: boolean) {
  const leaving = isFirst ? ['leaving'] : [];
  const filter = d.maybe({ kind: ['order'] }, { kind: [{ prefix: 'o' }] });
  return {
    native: { queues: leaving },
    aws: {
      queues: [
        ...['sns', 'bus', 'kafka', 'source', 'target'].map((end) => ({
          name: `ledger-${end}`,
          tags: d.tags(),
        })),
        ...leaving,
      ],
      topics: [
        {
          name: 'ledger',
          subscriptions: [
            { queue: 'ledger-sns', attributes: { FilterPolicy: filter, RawMessageDelivery: d.flag() } },
          ],
        },
      ],
      buses: [
        {
          name: 'ledger',
          rules: [
            {
              name: d.pick('one', 'two'),
              pattern: { source: d.pick(['shop'], ['shop', 'other']) },
              targets: [{ id: d.text(), queue: 'ledger-bus', inputPath: d.maybe('$.detail') }],
            },
          ],
        },
      ],
    },
    pubSub: {
      topics: ['ledger'],
      subscriptions: [{ name: 'ledger', topic: 'ledger', ackDeadlineSeconds: d.maybe(20, 60) }],
    },
    amqp: {
      exchanges: [{ name: 'ledger', type: 'topic' }],
      queues: ['ledger', ...leaving],
      bindings: [{ source: 'ledger', destination: 'ledger', routingKey: d.pick('#', 'order.*', '*.new') }],
    },
    kafka: { topics: [{ name: 'ledger', partitions: isFirst ? 1 : d.pick(1, 3) }] },
    serviceBus: {
      queues: leaving,
      topics: ['ledger'],
      subscriptions: [
        {
          topic: 'ledger',
          name: 'kept',
          rules: d.maybe([{ name: d.pick('one', 'two'), sqlFilter: d.pick('1=1', "kind = 'order'") }]),
        },
      ],
    },
  };
}

/** Adds the ledger's resources to two files. The second is drawn apart from the first, so that most paths change. */
export function withLedger(seed: number, files: readonly [File, File]): [File, File] {
  const random = randomFrom(seed);
  return files.map((file, i) => {
    const d = new Dice(() => random.next());
    const connectors = structuredClone(file.connectors) as Record<string, Record<string, readonly unknown[]>>;
    for (const [group, lists] of Object.entries(listsOf(d, i === 0)))
      for (const [list, entries] of Object.entries<readonly unknown[]>(lists))
        connectors[group]![list] = [...(connectors[group]![list] ?? []), ...entries];
    const routes = [
      { from: 'kafka.ledger', to: 'sqs.ledger-kafka', filter: d.maybe({ attributes: { kind: 'order' } }) },
      { from: 'sqs.ledger-source', to: 'sqs.ledger-target', name: d.text(), keepTypes: d.flag() },
    ];
    return { ...file, connectors, routes: [...file.routes, ...routes] };
  }) as [File, File];
}

async function find(site: Site, [kind, name]: End): Promise<{ id: string; channel: string }> {
  const { resources } = await site.call<{ resources: { id: string; name: string; channel: string }[] }>(
    `resources?kind=${kind}&max=1000`,
  );
  const found = resources.find((one) => one.name.split('/').at(-1) === name);
  expect(found, `${kind} ${name}`).toBeDefined();
  return found!;
}

function messageFor(kind: string, id: string): object {
  const body = JSON.stringify({ id });
  if (kind === 'eventbridge-bus') return { body, properties: { Source: 'shop', DetailType: 'order' } };
  return {
    body,
    attributes: { kind: 'order' },
    ...(kind === 'amqp-exchange' && { routingKey: 'order.new' }),
  };
}

/** Publishes on every path while `edit` runs. No publish may be refused, and each must then be received. */
export async function expectNoLoss(site: Site, edit: () => Promise<unknown>): Promise<void> {
  const paths = [...PATHS, ...LEAVING.map((end) => [end, end] as const)];
  const state = { isEdited: false };
  const ends = await Promise.all(
    paths.map(async ([from, to]) => [from[0], await find(site, from), await find(site, to)] as const),
  );
  const sending = ends.map(async ([kind, source, target], path) => {
    const missing = new Set<string>();
    // The last publish begins after the edit.
    for (let isLast = false; !isLast;) {
      isLast = state.isEdited;
      const id = `ledger-${path}-${missing.size}-end`;
      await site.call(`resources/${kind}/${encodeURIComponent(source.id)}/publish`, messageFor(kind, id));
      missing.add(id);
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
    return { missing, channel: target.channel };
  });
  const [, ...sent] = await Promise.all([edit().finally(() => (state.isEdited = true)), ...sending]);
  for (const { missing, channel } of sent) {
    const receive = async (): Promise<string[]> => {
      const answer = await site.call(`queues/${encodeURIComponent(channel)}/receive`, {
        max: 1000,
        leaseMs: 600_000,
      });
      for (const [id] of JSON.stringify(answer).matchAll(/ledger-\d+-\d+-end/g)) missing.delete(id);
      return [...missing];
    };
    await expect.poll(receive, { message: channel, timeout: 60_000 }).toEqual([]);
  }
}
