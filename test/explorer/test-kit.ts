/* Compares the test kit's answers with the model, which the clients have confirmed. "Cannot know" is never wrong. */
import { isUtf8 } from 'node:buffer';
import { Violation, type Received } from './compare.ts';
import type { Copy } from './model/copy.ts';
import { toBytes, type Resource } from './script.ts';
import { HttpError } from './world/broker.ts';
import type { World } from './world/world.ts';

const COMPARED_BYTES_MAX = 4096;
/** The outcomes which say that no copy is left in a queue. */
const FINISHED = ['purged', 'acked', 'stored', 'moved', 'filtered', 'published'];

interface Outcome {
  readonly state: string;
  readonly resource: string;
}

async function expectAnswer(
  { broker }: World,
  check: string,
  query: object,
  mustPass: boolean,
): Promise<void> {
  const failure = await broker.api('POST', `/test/${check}`, { ...query, timeoutMs: 0 }).then(
    () => undefined,
    (error: unknown) => {
      if (error instanceof HttpError && [408, 409, 412].includes(error.status)) return error.message;
      throw error;
    },
  );
  if ((failure === undefined) === mustPass || failure?.includes('Cannot know')) return;
  throw new Violation(
    'misreported',
    `${check} ${JSON.stringify(query)} ${failure?.slice(0, 1500) ?? 'passed'}`,
  );
}

async function checkCount(world: World, channel: string): Promise<void> {
  const { min, max } = world.model.arrivals.countAt(channel);
  if (min > 0) await expectAnswer(world, 'wait', { channel, count: min }, true);
  if (max < Infinity) await expectAnswer(world, 'expect-no-message', { channel, count: max + 1 }, true);
}

async function outcomesOf(
  { broker }: World,
  channel: string,
  text: string,
): Promise<{ outcomes: Outcome[]; isWhole: boolean }> {
  const { messages, warnings = [] } = await broker.api<{
    messages: { outcome: Outcome }[];
    warnings?: string[];
  }>('GET', `/trace?${new URLSearchParams({ channel, text }).toString()}`);
  return { outcomes: messages.map(({ outcome }) => outcome), isWhole: warnings.length === 0 };
}

/** A message that has come to a queue in this step and is still there has not finished, and nothing waits in an empty queue. */
async function checkOutcomes(world: World, queue: Resource): Promise<void> {
  const { model } = world;
  const channel = model.channel(queue.name);
  const copies = model.copies(queue);
  const newest = copies.findLast(
    ({ step, body }) => step === model.step && step > model.arrivals.restartedIn && /^#\d+$/.test(body ?? ''),
  );
  if (newest === undefined && copies.length > 0) return;
  const { outcomes, isWhole } = await outcomesOf(world, channel, newest?.body ?? '#');
  const isWrong =
    newest === undefined
      ? outcomes.some(({ state, resource }) => resource === channel && ['waiting', 'stuck'].includes(state))
      : (isWhole || outcomes.length > 0) && outcomes.every(({ state }) => FINISHED.includes(state));
  if (isWrong)
    throw new Violation(
      'misreported',
      `${channel} holds ${newest?.body ?? 'nothing'}, but the trace has ${JSON.stringify(outcomes)}`,
    );
}

/** Each call takes 50 ms, so they run side by side. */
async function checkIdle(world: World, queues: readonly Resource[]): Promise<void> {
  const { model } = world;
  const isEmpty = model
    .all()
    .every(
      (one) =>
        model.kind(one.name).role === 'log' ||
        (model.ready(one).length === 0 && !model.copies(one).some(({ isLeased }) => isLeased)),
    );
  // A group's lag keeps the broker busy only for a while after its member has left, also if the topic is created again.
  const mayLag = model
    .all('kafka-topic')
    .some((topic) => model.notes(topic).has('has groups') || model.usedNames.has(topic.name));
  if (isEmpty && !mayLag) return expectAnswer(world, 'idle', {}, true);
  // Delayed messages do not count, and a queue that cannot forward its messages delays them.
  const busy = queues
    .filter((queue) => !model.kind(queue.name).forwards?.(queue, model))
    .filter((queue) => model.ready(queue).some(({ wasDeadLetter }) => !wasDeadLetter));
  await Promise.all(
    busy.map(({ name }) => expectAnswer(world, 'idle', { channel: model.channel(name) }, false)),
  );
}

/** Asks about the channels that the last step has changed. Throws a `Violation`. */
export async function checkTestKit(world: World): Promise<undefined> {
  const { model } = world;
  if (!model.setup.isTraced) return;
  const visited = model.arrivals.channelsOf(model.step);
  const changed = model
    .all()
    .filter(
      ({ name }) => model.kind(name).channel && (visited.has(model.channel(name)) || model.emptied.has(name)),
    );
  if (changed.length === 0) return;
  const queues = changed.filter(({ name }) => model.kind(name).role === 'queue');
  const checkTraces = async (): Promise<void> => {
    for (const queue of queues) await checkOutcomes(world, queue);
  };
  const results = await Promise.allSettled([
    ...changed.map(({ name }) => checkCount(world, model.channel(name))),
    checkTraces(),
    checkIdle(world, queues),
  ]);
  for (const result of results) if (result.status === 'rejected') throw result.reason;
}

/** `expectNoMessage` must fail for the body and the attributes that a client has got. */
export async function checkDeliveries(
  world: World,
  { name }: Resource,
  expected: readonly Partial<Copy>[],
  received: readonly Received[],
): Promise<void> {
  const { model } = world;
  if (!model.setup.isTraced || !model.kind(name).channel) return;
  const sent = new Set(expected.flatMap(({ attributes = [] }) => attributes.map(([one]) => one)));
  // Through an alias, SQS's attributes arrive as tags with a prefix, which the explorer's clients have removed.
  if (
    model.kind(name).protocol !== 'aws' &&
    expected.some((one) => one.isAliased && one.protocols?.includes('aws'))
  )
    sent.clear();
  const checks = received.map(({ body, attributes = [] }) => {
    const bytes = toBytes(body);
    const texts = attributes.filter(([one, , type]) => sent.has(one) && type === undefined);
    const query = {
      channel: model.channel(name),
      event: 'delivered',
      ...(body !== null && bytes.length <= COMPARED_BYTES_MAX && isUtf8(bytes) && { body: bytes.toString() }),
      // Of a repeated name, this takes the first value.
      attributes: Object.fromEntries(texts.toReversed().map(([one, value]) => [one, value])),
    };
    return expectAnswer(world, 'expect-no-message', query, false);
  });
  await Promise.all(checks);
}
