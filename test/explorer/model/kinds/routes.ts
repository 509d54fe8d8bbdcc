import { isDeepStrictEqual } from 'node:util';
import type { BodyFilter, RouteOptions } from '../../route-script.ts';
import { MINUTE_MS, type Resource, type Settings } from '../../script.ts';
import { assume, convert, type Copy } from '../copy.ts';
import { kindName, type Dice, type Kind, type Model } from '../model.ts';
import { BODY_FILTERS } from '../routes/filter.ts';
import { runRoute } from '../routes/move.ts';

/** Their names in the admin API are the explorer's. */
const NAMED_KINDS = /^(amqp-(exchange|queue)|sqs-queue|sns-topic|kafka-topic|pubsub-topic|servicebus-queue)$/;

export const KEY_TEMPLATES = ['k-{key}', 'k.{key-dots}', 'k/{key-slashes}'] as const;

const canBeEnd = (kind: Kind): boolean =>
  kind.role !== 'alias' && kind.channel !== undefined && (kind.define !== undefined || kind.role === 'topic');
export const canBeSource = (kind: Kind): boolean => canBeEnd(kind) && kind.receivers?.[0] !== 'admin';
export const canBeTarget = (kind: Kind): boolean => canBeEnd(kind) && kind.senders !== undefined;

/** The route's name in the broker. */
export function routeName({ name, from, to, type }: Resource, model: Model): string {
  return type === 'unnamed' ? `${model.channel(from!)}-to-${model.channel(to!)}` : name;
}

export function generateFilter(dice: Dice): RouteOptions {
  const attributes = dice.pick<RouteOptions['attributes']>([
    { colour: 'red' },
    { colour: ['green', 'red'] },
    { colour: ['blue', 'ed'] },
    { colour: 'b*e' },
    { colour: '*', total: [25, 7] },
    { colour: 'red', total: 250 },
  ]);
  const keys = dice.pick(['k1', ['k0', 'k2'], 'k*', '*2']);
  const body = dice.pick(Object.keys(BODY_FILTERS) as BodyFilter[]);
  return dice.pick([
    { attributes },
    { attributes },
    { keys },
    { body },
    { attributes, keys },
    { attributes, body },
  ]);
}

function generate(dice: Dice): Settings {
  const from = dice.any(canBeSource);
  return {
    from,
    to: dice.any(canBeTarget),
    isWide: kindName(from) === 'mqtt-topic' ? dice.pick([true, undefined]) : undefined,
    ...dice.maybe({ key: 'k1' }, { key: dice.pick(KEY_TEMPLATES) }, { type: 'unnamed' }),
    route: {
      ...dice.maybe(generateFilter(dice)),
      ...dice.maybe({ paused: true }, { keepTypes: true }, { decode: true }, { namesKinds: true }),
    },
  };
}

function define(self: Resource, model: Model): object {
  const { attributes, keys, body, start, namesKinds, followsKey, ...flags } = self.route ?? {};
  const { startedAt = 0 } = model.setup;
  const kindOf = (end: string) => (namesKinds && NAMED_KINDS.test(kindName(end)) ? kindName(end) : undefined);
  return {
    name: self.type === 'unnamed' ? undefined : self.name,
    from: self.isWide ? `mqtt.${self.from!}/#` : model.channel(self.from!),
    to: followsKey ? 'mqtt.{key-slashes}' : model.channel(self.to!),
    fromKind: kindOf(self.from!),
    toKind: kindOf(self.to!),
    key: self.key,
    filter: (attributes ?? keys ?? body) && {
      attributes,
      key: keys,
      body: body && BODY_FILTERS[body].pattern,
    },
    start: typeof start === 'number' ? new Date(startedAt + start * MINUTE_MS).toISOString() : start,
    ...flags,
  };
}

function assumeEditable(self: Resource, old: Resource, model: Model): void {
  const { route: after = {} } = self;
  const { route: before = {} } = old;
  // A new filter could meet a record of a log that the old one was about to read.
  const editable =
    model.kind(self.from!).role === 'log' ? ['paused'] : ['paused', 'attributes', 'keys', 'body'];
  for (const field of Object.keys({ ...before, ...after }) as (keyof RouteOptions)[])
    assume(
      isDeepStrictEqual(before[field], after[field]) ||
        (editable.includes(field) && after[field] !== undefined),
      'an edit names what it changes',
    );
  assume(self.to === old.to || (!after.namesKinds && !after.followsKey), 'the kind of the target stays');
}

function onPut(self: Resource, old: Resource | undefined, model: Model): void {
  const { start = 'new', namesKinds } = self.route ?? {};
  const isAmbiguous = (end: 'from' | 'to'): boolean =>
    self[end] !== old?.[end] && model.all('amqp-namesake').some(({ to }) => to === self[end]);
  assume(namesKinds === true || (!isAmbiguous('from') && !isAmbiguous('to')), 'its ends are the exchanges');
  if (old !== undefined) assumeEditable(self, old, model);
  if (old !== undefined || start === 'new') return;
  assume(model.kind(self.from!).role === 'log', 'only a log has a start');
  for (const copy of model.has(self.from) ? model.copies(model.get(self.from)) : []) {
    assume(!copy.isOptional && !copy.mayRepeat, 'the log still has the record');
    if (start === 'first' || copy.storedAt! > start) model.store(self, { ...copy, way: undefined });
  }
}

/** SQS has room for these beside an event's `source` and `detail-type`. */
const BROUGHT_ATTRIBUTES_MAX = 8;

function withBrought({ brought, ...copy }: Copy): Copy {
  if (brought === undefined) return copy;
  return {
    ...copy,
    attributes: brought,
    ...(brought.length > BROUGHT_ATTRIBUTES_MAX && { hasAddedAttributes: true }),
  };
}

export const ROUTE_KINDS: Readonly<Record<string, Kind>> = {
  route: {
    protocol: 'native',
    role: 'link',
    child: 'route-dead-letters',
    declaredAt: 'routes',
    editable: ['to', 'isWide', 'route'],
    outlives: ['from', 'to'],
    generate,
    define,
    onPut,
    check(self, model) {
      const name = routeName(self, model);
      assume(self.from !== self.to, 'a route does not lead to its source');
      assume(!self.isWide || kindName(self.from!) === 'mqtt-topic', 'only an MQTT filter is wide');
      assume(model.has(self.from) || model.copies(self).length === 0, 'no backlog outlives its source');
      assume(
        model.kind(self.from!).role !== 'queue' || model.movers({ name: self.from! }).length === 1,
        'a queue has one route',
      );
      assume(
        /^[\w.-]+$/.test(name) &&
          model.all('route').filter((one) => routeName(one, model) === name).length === 1,
        'its name is known',
      );
    },
    offer(self, copy, model) {
      const { start } = self.route ?? {};
      if (typeof start === 'number') {
        assume(model.during !== 'jump', 'it is known when the record was stored');
        if (model.now < start) return;
      }
      model.store(self, convert(withBrought(copy), model.kind(self.from!).protocol));
    },
    run: runRoute,
  },

  'route-dead-letters': {
    protocol: 'native',
    role: 'queue',
    receivers: ['native'],
    goesWith: ['from'],
    channel: ({ from }, model) => `routes.${routeName(model.get(from), model)}.dead-letters`,
  },

  'route-schemas': { protocol: 'kafka', role: 'link' },

  // A queue with the name of the exchange in `to`. Nothing is bound to it, so it must stay empty.
  'amqp-namesake': {
    protocol: 'amqp',
    role: 'link',
    define: ({ to }) => ({ name: to }),
    check: (_self, model) => assume(!model.setup.isTraced, 'the test kit is asked about one resource'),
  },
};
