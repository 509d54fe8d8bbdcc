/* The faults of the broker that the explorer passes over, unless it runs with `--no-exceptions`. The model itself knows nothing of them. */
import type { Copy, Expected } from './model/copy.js';
import { SQS_ATTRIBUTES_MAX } from './model/kinds/aws.js';
import { HOPS_MAX } from './model/kinds/cross-protocol.js';
import { kindName, type Model, type Passage } from './model/model.js';
import type { Step } from './script.js';

export interface KnownFault {
  readonly name: string;
  /** Scripts leave out the steps for which this is true. The model has already taken the step. */
  avoids?(model: Model, step: Step): boolean;
  /** What to expect of this message instead. */
  excuses?(copy: Copy): Partial<Expected> | false;
}

const onRoute = (test: (passage: Passage, model: Model) => boolean) => (model: Model) =>
  model.passages.some((one) => test(one, model));
const countAttributes = (copy: Copy): number => new Set(copy.attributes?.map(([name]) => name)).size;
const isAws = (model: Model, name: string | undefined): boolean => model.kind(name!).protocol === 'aws';

export const KNOWN_FAULTS: readonly KnownFault[] = [
  {
    name: 'route-from-sns-loses-11-attributes',
    avoids: onRoute(
      ({ route, copy }) =>
        kindName(route.from!) === 'sns-topic' && countAttributes(copy) > SQS_ATTRIBUTES_MAX,
    ),
  },
  {
    name: 'route-bookkeeping-counts-as-attributes',
    avoids: onRoute(
      ({ route, copy }, model) =>
        isAws(model, route.to) && [0, 1].includes(SQS_ATTRIBUTES_MAX - countAttributes(copy)),
    ),
  },
  {
    name: 'route-refuses-odd-keys',
    avoids: onRoute(
      ({ copy }) => copy.protocols[0] === 'kafka' && copy.key !== undefined && !/^[ -~]+$/.test(copy.key),
    ),
  },
  {
    name: 'route-queue-obeys-policies',
    avoids: (model) =>
      model.all('amqp-policy').length > 0 &&
      model.all('route').some(({ from }) => kindName(from!) === 'amqp-exchange'),
  },
  {
    name: 'route-loop-through-envelope-never-ends',
    avoids: onRoute(
      ({ copy }, model) =>
        copy.hops >= HOPS_MAX && (copy.envelopes !== undefined || model.all('eventbridge-rule').length > 0),
    ),
  },
  {
    name: 'route-declared-again-loses-backlog-or-stops-start',
    avoids: (_model, step) =>
      step.do === 'restart' &&
      kindName(step.declare?.name ?? '') === 'route' &&
      (step.declare?.type === 'unnamed' || kindName(step.declare!.from!) === 'mqtt-topic'),
  },
  {
    name: 'route-cannot-read-consistent-hash-exchange',
    avoids: (model) => model.all('route').some(({ from }) => model.get(from).type === 'x-consistent-hash'),
  },
  {
    name: 'route-repeats-after-crash',
    avoids: (model, step) => step.do === 'kill' && model.passages.length > 0,
  },
  {
    name: 'route-replaces-id',
    avoids: onRoute(
      ({ copy }, model) =>
        copy.id !== undefined &&
        model.all().some((one) => one.deduplicates ?? (one.isGrouped && isAws(model, one.name))),
    ),
    excuses: (copy) => copy.hops > 0 && { id: undefined },
  },
  {
    name: 'route-drops-properties',
    excuses: (copy) =>
      copy.hops > 0 && copy.protocols.length > 1 && { contentType: undefined, correlationId: undefined },
  },
  {
    name: 'route-drops-kafka-time-and-partition',
    excuses: (copy) =>
      copy.hops > 0 &&
      copy.protocols[0] === 'kafka' && {
        time: undefined,
        lane: copy.key === undefined ? undefined : copy.lane,
      },
  },
  {
    name: 'route-merges-repeated-mqtt-properties',
    avoids: onRoute(
      ({ route, copy }, model) =>
        model.kind(route.to!).protocol === 'mqtt' && countAttributes(copy) < (copy.attributes?.length ?? 0),
    ),
  },
  {
    name: 'route-drops-tombstone',
    avoids: onRoute(({ route, copy }) => copy.body === null && route.key !== undefined),
    excuses: (copy) => copy.body === null && copy.protocols.length > 1 && { body: '' },
  },
  {
    name: 'alias-hides-amqp-headers',
    excuses: (copy) => copy.isAliased === true && copy.protocols.at(-2) === 'amqp' && { attributes: [] },
  },
];

export function excuse(faults: readonly KnownFault[], copies: readonly Copy[]): Expected[] {
  return copies.map((copy) =>
    faults.reduce((excused, fault) => ({ ...excused, ...fault.excuses?.(copy) }), copy),
  );
}
