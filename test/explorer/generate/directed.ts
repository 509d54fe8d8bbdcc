/* Steps that leave nothing to chance, for the shape `states`. */
import type { ClientName, Message, Outcome, Settings } from '../script.ts';
import type { Builder } from './builder.ts';
import { entryOf, ordinary } from './exercise.ts';
import { parentFor } from './shapes/applications.ts';

/** It builds its state until the first `yield`, where the broker may restart. The clock jumps at each later one. */
export type System = Generator<undefined, void>;

/** Every field is set, so that the loss of any one shows. */
const FULL: Partial<Record<ClientName, Partial<Message>>> = {
  amqp: {
    contentType: 'a/b',
    contentEncoding: 'identity',
    correlationId: 'c',
    replyTo: 'replies',
    subject: 'paid',
    priority: '3',
  },
  amqp10: { contentType: 'a/b', contentEncoding: 'identity', correlationId: 'c', priority: '3' },
  stomp: {
    contentType: 'a/b',
    contentEncoding: 'identity',
    correlationId: 'c',
    subject: 'paid',
    priority: '3',
  },
  servicebus: { contentType: 'a/b', correlationId: 'c', replyTo: 'replies', subject: 'paid', key: 'k1' },
  mqtt: { contentType: 'a/b', correlationId: 'c', replyTo: 'replies' },
  sqs: { traceContext: 'Root=1-5759e988-bd862e3fe1be46a994272793' },
  pubsub: { key: 'k1' },
  native: { metadata: 'note' },
  kafka: { key: 'k1', time: undefined },
};

export const create = (b: Builder, kind: string, settings: Settings = {}): string =>
  b.create(kind, { ...parentFor(b, kind), ...settings });

export function send(
  b: Builder,
  name: string,
  messages: readonly Partial<Message>[] = [{}],
  client?: ClientName,
): void {
  const to = entryOf(b, name);
  const via = client ?? b.model.kind(to).senders![0]!;
  const rest = [...messages];
  const change = (n: number, one: Message): Partial<Message> => ({
    ...ordinary(n, one),
    attributes: [['colour', 'red']],
    isRetained: undefined,
    ...FULL[via],
    ...rest.shift(),
  });
  b.add({ do: 'send', ...b.batch(b.model.get(to), { via, count: rest.length, ending: undefined, change }) });
}

export function settle(b: Builder, from: string, outcome: Outcome, count?: number): void {
  const via = b.model.kind(from).receivers![0]!;
  if (b.readyIn(from) > 0) b.add({ do: 'receive', from, via, outcomes: [outcome], count });
}
