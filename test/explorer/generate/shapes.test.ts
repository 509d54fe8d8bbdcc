/* The model leaves out the steps that it cannot predict, so a shape could become empty without anybody noticing. */
import * as fc from 'fast-check';
import { beforeAll, expect, it } from 'vitest';
import { findAttribute, type Copy } from '../model/copy.ts';
import { KINDS } from '../model/kinds/index.ts';
import { kindName, Model } from '../model/model.ts';
import { fillOf } from '../model/quota.ts';
import { isExpired } from '../model/rabbitmq.ts';
import { BYTE_ORDER_MARK } from '../model/routes/filter.ts';
import { predict } from '../model/steps.ts';
import type { ClientName, Script, Step } from '../script.ts';
import { GENERATED_KINDS } from './builder.ts';
import { hasRestarts } from './compose.ts';
import { Scripts } from './scripts.ts';
import { SHAPES } from './shapes/index.ts';

const CYCLES = 5;

/** `got` has the messages that clients read in this step, also from logs. `received` has only those of the step's own client. */
type Witness = (got: readonly Copy[], step: Step, model: Model, received: readonly Copy[]) => boolean;

const gets =
  (test: (copy: Copy, model: Model) => unknown): Witness =>
  (got, _step, model) =>
    got.some((copy) => test(copy, model));
const hasRoute = (model: Model, test: (options: NonNullable<Step<'create'>['route']>) => unknown): boolean =>
  model.all('route').some(({ route = {} }) => test(route));
const hasDeadLetterText =
  (text: string) =>
  (copy: Copy): boolean | undefined =>
    findAttribute(copy, '__dlq.errors.message')?.[1].includes(text);
const isRefused =
  (via: ClientName): Witness =>
  (_got, step, model) =>
    step.do === 'send' && step.via === via && model.moves === 0 && fillOf(model) === 'full';

const WITNESSES: readonly (readonly [shape: string, what: string, Witness])[] = [
  [
    'workQueue',
    'takes a part of the messages again',
    (got, step) => step.do === 'receive' && step.count !== undefined && got.some((one) => one.wasDelivered),
  ],
  [
    'states groups restarted',
    'gets a message again while a later one of its group waits',
    (got, step, model) =>
      step.do === 'receive' &&
      got.some((one) => one.wasDelivered) &&
      got.length < model.ready(model.get(step.from)).length,
  ],
  ['states waiting', 'purges', (_got, step) => step.do === 'purge'],
  [
    'states waiting',
    'reads past a group that waits for a retry',
    (_got, step, model) =>
      step.do === 'receive' &&
      model.get(step.from).retryMinutes !== undefined &&
      model.ready(model.get(step.from)).length > 0,
  ],
  [
    'states limits restarted',
    'reaches a limit after a restart',
    gets((one, model) => one.wasDeadLetter && model.arrivals.restartedIn),
  ],
  [
    'states limits restarted',
    'spares a last delivery whose lease has outlasted the broker',
    (_got, step, model, received) =>
      step.do === 'receive' &&
      kindName(step.from) === 'sqs-queue' &&
      model.now > 0 &&
      received.filter((one) => one.deliveryCount === 1).length === 2,
  ],
  ['retries', 'reaches the delivery limit', gets((one) => one.wasDeadLetter)],
  [
    'redrives',
    'delivers beyond the limit without a dead-letter queue',
    (got, step, model) =>
      step.do === 'receive' &&
      got.some(({ deliveries = 0 }) => deliveries >= model.get(step.from).maxDeliveries!),
  ],
  ['retryLoop amqp-queue', 'goes round twice', gets(({ deaths = [] }) => deaths.length >= 4)],
  ['retryLoop amqp-exchange', 'goes round twice', gets(({ deaths = [] }) => deaths.length >= 4)],
  ['timers', 'gets a delayed message', gets((one) => one.dueAt)],
  [
    'duplicates',
    'uses an id again after its window',
    (got) => new Set(got.map(({ id }, i) => id ?? i)).size < got.length,
  ],
  [
    'fanOut servicebus-topic',
    'reads sessions',
    (_got, step, model) => step.do === 'receive' && model.get(step.from).isGrouped === true,
  ],
  [
    'consumerGroups',
    'resumes from an offset',
    (_got, step, model) =>
      step.do === 'consume' &&
      new Set(model.copies(model.get(step.from)).map((one) => one.committedBy?.includes(step.group) === true))
        .size === 2,
  ],
  ['transactions', 'reads past an aborted transaction', gets((_one, model) => model.aborted.size)],
  [
    'replay',
    'restores messages',
    (_got, step, model) => step.do === 'seek' && model.ready(model.get(step.name)).length > 0,
  ],
  ['overflow', 'drops the oldest message', gets(({ deaths }) => deaths?.[0]?.death === 'length')],
  ['pipeline', 'passes two routes', gets(({ hops }) => hops === 2)],
  [
    'filters',
    'has a list of values',
    gets((_one, model) =>
      hasRoute(model, ({ attributes = {} }) => Object.values(attributes).some(Array.isArray)),
    ),
  ],
  ['bodyFilter', 'passes a byte order mark', gets((one) => one.body?.startsWith(BYTE_ORDER_MARK))],
  ['keys template', 'makes a key', gets((one) => one.isKeyExact)],
  [
    'start',
    'begins in the future',
    gets((_one, model) => hasRoute(model, ({ start }) => Number(start) > model.now)),
  ],
  ['schemas', 'decodes a record', gets((one) => findAttribute(one, 'polymq-record-type'))],
  ['lateEnds', 'routes the first message', (_got, step, model) => step.do === 'launch' && model.stores > 0],
  ['namesake', 'routes past the queue', gets((_one, model) => model.all('amqp-namesake').length)],
  [
    'boundedTarget',
    'gets more than fits',
    (got, step, model) => step.do === 'drain' && got.length > model.get(step.from).maxLength!,
  ],
  ['idleSource pubsub-subscription', 'routes a day later', gets((one) => one.storedAt! > 24 * 60)],
  [
    'expiry',
    'keeps an expiry',
    (_got, _step, model) =>
      model.all().some((self) => model.copies(self).some((one) => one.hops > 0 && one.ttlMinutes)),
  ],
  ['conversion encode', 'encodes a body', gets((one) => one.unencoded && one.unencoded.body !== one.body)],
  [
    'versions 3.13',
    'passes over an alternate exchange',
    (_got, step, model) =>
      step.do === 'send' &&
      kindName(step.to) === 'amqp-exchange' &&
      step.messages.length === 2 &&
      model.all('amqp-queue').flatMap((one) => model.copies(one)).length === 1,
  ],
  [
    'versions 4.0',
    'gives a turn to the oldest message',
    (got) => got.some((one) => one.priority === '1' && one.rank === 2),
  ],
  ['versions 4.2', 'reaches the default delivery limit', gets(({ deliveries }) => deliveries === 20)],
  [
    'versions 4.2',
    'keeps an expired message behind a live one',
    (_got, _step, model) =>
      model.all().some((self) => model.copies(self).some((one) => isExpired(one, model))),
  ],
  [
    'versions 4.3',
    'counts no nack',
    gets(({ deliveries, lane }) => deliveries === 0 && lane?.match(/release/g)?.length === 2),
  ],
  [
    'versions 4.4',
    'takes the highest priority first',
    (got) => got.length > 1 && got.every((one) => Number(one.priority) > 4),
  ],
  ['shareGroups limits', 'dead-letters a rejected record', gets(hasDeadLetterText('rejected'))],
  ['shareGroups limits', 'reaches the delivery limit', gets(hasDeadLetterText('count exceeded'))],
  [
    'shareGroups locks',
    'reads past a held record',
    (got, step, model) =>
      step.do === 'receive' &&
      step.outcomes.join() === 'ack' &&
      got.length > 0 &&
      model.copies(model.get(step.from)).some((one) => one.isLeased),
  ],
  [
    'shareGroups locks',
    'dead-letters a record when its lock expires',
    (_got, step, model) => step.do === 'advance' && model.stores > 0 && model.moves > 0,
  ],
  ...['killed', 'restarted'].map((how): [string, string, Witness] => [
    `shareGroups locks ${how}`,
    'repeats a last delivery',
    (got, step, model) =>
      step.do === 'receive' &&
      model.arrivals.restartedIn > 0 &&
      got.some((one) => one.deliveryCount === 1 && /#1\b/.test(one.body!)),
  ]),
  [
    'shareGroups start',
    'skips only the old records before the first recent one',
    (_got, step, model, received) =>
      step.do === 'receive' && model.get(step.from).startsAt === 'recent' && received.length === 4,
  ],
  [
    'shareGroups isolation',
    'delivers a record that the topic does not show',
    (_got, step, model, received) =>
      step.do === 'receive' &&
      received.some(
        ({ body }) => !model.copies(model.get(model.get(step.from).from)).some((one) => one.body === body),
      ),
  ],
  [
    'shareGroups routed',
    'routes the dead letter of a routed record',
    gets((one) => one.wasDeadLetter && one.hops === 1 && one.protocols.length > 2),
  ],
  ...(
    ['sqs', 'amqp', 'amqp10', 'stomp', 'servicebus', 'servicebus-jms', 'kafka', 'native', 'admin'] as const
  ).map((via) => ['quotas queues', `refuses a send of ${via}`, isRefused(via)] as const),
  ...(['sns', 'eventbridge', 'pubsub', 'amqp', 'servicebus', 'mqtt'] as const).map(
    (via) => ['quotas topics', `refuses a send of ${via}`, isRefused(via)] as const,
  ),
  [
    'quotas moves',
    'holds back routes, and moves messages within the quota',
    (_got, step, model) =>
      step.do === 'create' &&
      fillOf(model) === 'full' &&
      model.moves > 0 &&
      model.all('route').some((route) => model.copies(route).length > 0),
  ],
  [
    'quotas moves twice',
    'holds back a route within the quota',
    (_got, step, model) =>
      step.do === 'create' && fillOf(model) === 'twice' && model.copies({ name: step.from! }).length > 0,
  ],
  [
    'quotas deadLetters',
    'stores dead letters in a full quota',
    (_got, step, model) => step.do === 'receive' && fillOf(model) !== 'room' && model.moves > 0,
  ],
  ['circle queue', 'reaches the limit on hops', gets(({ hops }) => hops === 17)],
];

const generate = async (seed: number): Promise<Script> =>
  (await fc.sample(new Scripts(seed, false, []), { seed, numRuns: 1 }))[0]!;
const scripts: Script[] = [];

beforeAll(async () => {
  for (let seed = 0; scripts.length < CYCLES * SHAPES.length; seed++)
    if (!hasRestarts(seed)) scripts.push(await generate(seed));
}, 120_000);

function occurs(shape: string, witness: Witness): boolean {
  return scripts
    .filter(({ shapes }) => shapes![0]!.startsWith(shape))
    .some((script) => {
      const model = new Model(KINDS, script);
      return script.steps.some((step) => {
        const { received = [] } = predict(model, step);
        const logs = model.all().filter(({ name }) => model.kind(name).role === 'log');
        return witness([...received, ...logs.flatMap((log) => model.copies(log))], step, model, received);
      });
    });
}

it.each(WITNESSES)('%s %s', (shape, _what, witness) => {
  expect(occurs(shape, witness)).toBe(true);
});

it('delivers messages to a client in every shape', () => {
  expect(
    SHAPES.map(({ name }) => name).filter(
      (name) =>
        !occurs(
          name,
          (got, step) => got.length > 0 || /converse|retire|flow/.test(step.do) || 'traffic' in step,
        ),
    ),
  ).toEqual([]);
});

it('creates every kind', () => {
  const created = scripts
    .flatMap(({ steps }) => steps)
    .flatMap((step) => (step.do === 'create' ? kindName(step.name) : []));
  expect(GENERATED_KINDS.filter((kind) => !created.includes(kind))).toEqual([]);
});

it('kills and restarts the broker in the same way for the same seed', async () => {
  const script = await generate(scripts.findIndex((_script, seed) => hasRestarts(seed)));
  expect(script.steps.map((step) => step.do)).toEqual(expect.arrayContaining(['kill', 'restart']));
  expect(await generate(script.seed)).toEqual(script);
}, 120_000);
