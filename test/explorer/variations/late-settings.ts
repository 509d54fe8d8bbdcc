/* Finds the moment at which a resource can get its settings late: it has a backlog, and they have made no difference yet. */
import { Undetermined } from '../model/copy.ts';
import { KINDS } from '../model/kinds/index.ts';
import { kindName, Model } from '../model/model.ts';
import { predict } from '../model/steps.ts';
import type { Resource, Settings, Setup, Step } from '../script.ts';
import { expiresBehindHead, hasMixedPriorities } from './groups.ts';

const DEAD_LETTERS = ['deadLetter', 'maxDeliveries'] as const;

/**
 * The settings that apply at once to the messages that wait. Those that a message gets on its arrival are not among them: delays,
 * filters, and the time to live in AMQP's queues and in Service Bus.
 */
const LATE_SETTINGS: Readonly<Record<string, readonly (keyof Settings)[]>> = {
  'amqp-queue': [
    ...DEAD_LETTERS,
    'holdsDeadLetters',
    'maxLength',
    'maxBytes',
    'rejectsWhenFull',
    'keepsRefused',
    'retryMinutes',
    'groups',
    'groupsByColour',
  ],
  'amqp-stream': ['ttlMinutes'],
  'sqs-queue': [...DEAD_LETTERS, 'leaseMinutes', 'sizeLimit', 'ttlMinutes'],
  'pubsub-subscription': [...DEAD_LETTERS, 'retryMinutes', 'ttlMinutes'],
  'servicebus-queue': [...DEAD_LETTERS, 'keepsExpired'],
  'servicebus-subscription': [...DEAD_LETTERS, 'keepsExpired'],
  'kafka-topic': ['type', 'windowMinutes', 'compactsByAge', 'maxBytes', 'ttlMinutes', 'sizeLimit'],
};

/** What a client or a count can show of a message. */
const VISIBLE = ['confirmed', 'received', 'body', 'dueAt', 'isLeased', 'deliveries', 'isOptional', 'isGone'];

const lateFieldsOf = ({ name }: Resource): readonly string[] => LATE_SETTINGS[kindName(name)] ?? [];

export function withoutLateSettings<T extends Resource>(resource: T): T {
  const late = lateFieldsOf(resource);
  return Object.fromEntries(Object.entries(resource).filter(([field]) => !late.includes(field))) as T;
}

/** The resources that are created once, and that have settings to withhold or are among `grouped`. */
export function lateResources(steps: readonly Step[], grouped: ReadonlySet<string>): Step<'create'>[] {
  const created = steps.filter((step) => step.do === 'create');
  const defined = [...created, ...steps.flatMap((step) => (step.do === 'restart' && step.declare) || [])];
  // Only one policy applies to a queue.
  const hasPolicy = defined.some(({ name }) => kindName(name) === 'amqp-policy');
  return created.filter(
    (step) =>
      (grouped.has(step.name) || lateFieldsOf(step).some((field) => step[field as keyof Settings])) &&
      defined.filter(({ name }) => name === step.name).length === 1 &&
      !(hasPolicy && step.name.startsWith('amqp')),
  );
}

/** A policy with groups keeps the order that priorities and requeues have made, and then expires what waits behind the head. */
function keepsOrderOfArrival(model: Model, queue: Resource): boolean {
  const copies = model.copies(queue);
  return (
    !hasMixedPriorities(queue, copies, model.setup) &&
    !expiresBehindHead(copies, model.setup) &&
    !copies.some(({ wasDelivered }) => wasDelivered)
  );
}

/** The indexes of the steps after which the resource can get its settings. It runs one model with them and one without. */
export function* lateMoments(
  setup: Setup,
  steps: readonly Step[],
  created: Step<'create'>,
): Generator<number> {
  const [early, late] = [new Model(KINDS, setup), new Model(KINDS, setup)];
  const take = (model: Model, step: Step): string =>
    JSON.stringify([predict(model, step), model.stores, model.moves, model.copies(created)], VISIBLE);
  try {
    for (const [index, step] of steps.entries()) {
      if (step.do === 'edit' && step.name === created.name) return;
      if (take(early, step) !== take(late, step === created ? withoutLateSettings(step) : step)) return;
      if (created.groups !== undefined && !keepsOrderOfArrival(late, created)) return;
      const isNamed = created.deadLetter === undefined || early.has(created.deadLetter);
      if (early.has(created.name) && early.copies(created).length > 0 && isNamed) yield index;
    }
  } catch (error) {
    if (!(error instanceof Undetermined)) throw error;
  }
}
