import { DAY_MINUTES, type Resource } from '../../script.ts';
import { assume, exceeds, isText, MIB, unordered, wrap, type Copy } from '../copy.ts';
import { FILTERS, filtersIn, parseBody } from '../filters.ts';
import { kindName, type Kind, type Model } from '../model.ts';
import { arn, deliver, isFifo, nameIn } from './aws.ts';

const CONSTANT = '{"n":"#0","colour":"red"}';
const INPUTS: Readonly<Record<string, object>> = {
  detail: { inputPath: '$.detail' },
  constant: { input: CONSTANT },
  template: {
    inputTransformer: {
      paths: { c: '$.detail.colour', t: '$.detail.total', n: '$.detail.n' },
      template: '{"n":<n>,"colour":"dark-<c>","total":<t>}',
    },
  },
};

function toEvent(copy: Copy): Copy {
  const [outer] = copy.envelopes ?? [];
  if (outer === 'event') return { ...copy, attributes: [] };
  if (outer !== undefined || copy.body?.startsWith('{')) return wrap(copy, 'event');
  return wrap(copy, 'event', isText(copy) ? 'text' : 'bytes');
}

const detailOf = (event: Copy) => (event.envelopes?.length === 1 ? parseBody(event) : {});
const detailMatches = ({ filter }: Resource, event: Copy): boolean =>
  !filter || FILTERS[filter].passes(detailOf(event));
const patternOf = ({ filter }: Resource): object => ({
  source: [{ prefix: '' }],
  detail: filter && FILTERS[filter].pattern,
});

function inputOf({ type }: Resource, event: Copy): Copy {
  const inner = event.envelopes!.slice(1);
  if (type === undefined) return event;
  if (type === 'detail') return { ...event, envelopes: inner.length > 0 ? inner : undefined };
  if (type === 'constant') return { ...event, envelopes: undefined, body: CONSTANT };
  const { n, colour, total } = detailOf(event);
  assume(
    n !== undefined && colour !== undefined && total !== undefined,
    'the event has what the template needs',
  );
  return { ...event, envelopes: undefined, body: JSON.stringify({ n, colour: `dark-${colour}`, total }) };
}

/** What the targets of rules and schedules share. */
export function defineTarget({ to, usesArn, deadLetter }: Resource, model: Model): object {
  const field = kindName(to!).split('-')[1]!.replace('destination', 'apiDestination');
  const name = nameIn(model, to!);
  return {
    ...(usesArn && field === 'queue' ? { arn: arn('sqs', name) } : { [field]: name }),
    messageGroupId: isFifo(model, to!) ? 'k1' : undefined,
    deadLetterQueue: deadLetter,
  };
}

export function checkTarget({ to, deadLetter }: Resource, model: Model): void {
  assume(!deadLetter || !isFifo(model, deadLetter), 'dead letters are not FIFO');
  assume(
    !isFifo(model, to!) || (kindName(to!) === 'sqs-queue' && model.get(to).deduplicatesBodies === true),
    'a FIFO target needs no id',
  );
}

export const EVENTBRIDGE_KINDS: Readonly<Record<string, Kind>> = {
  'eventbridge-bus': {
    protocol: 'aws',
    role: 'topic',
    senders: ['eventbridge'],
    bytesMax: MIB,
    declaredAt: 'connectors.aws.buses',
    generate: () => ({}),
    channel: ({ name }) => `eventbridge.${name}`,
    define: ({ name }) => ({ name }),
    refuses: (_self, copy) => exceeds(copy, MIB, 'all'),
    accept: (self, copy, model) =>
      model.fanOut(self, {
        ...unordered(toEvent(copy)),
        brought: copy.brought ?? copy.attributes?.map(([name, value]) => [name, value]),
        key: undefined,
        id: undefined,
        traceContext: undefined,
      }),
  },

  'eventbridge-rule': {
    protocol: 'aws',
    role: 'link',
    editable: ['filter', 'to', 'isDisabled'],
    goesWith: ['from'],
    outlives: ['to', 'deadLetter'],
    generate: (dice) => ({
      from: dice.some('eventbridge-bus'),
      to: dice.some('sqs-queue', 'sqs-queue', 'sns-topic', 'eventbridge-bus', 'eventbridge-destination'),
      type: dice.maybe('detail', 'detail', 'constant', 'template'),
      filter: dice.pick(filtersIn('pattern')),
      usesArn: dice.maybe(true),
      isDisabled: dice.maybe(true, undefined, undefined),
      deadLetter: dice.maybeSome('sqs-queue'),
    }),
    define(self, model) {
      const request = kindName(self.to!) === 'eventbridge-destination' && {
        http: { pathValues: [self.to], headers: { 'x-rule': 'header' }, query: { rule: 'query' } },
        retry: { maximumRetryAttempts: 1 },
      };
      return {
        name: self.name,
        bus: self.from,
        enabled: !self.isDisabled,
        pattern: patternOf(self),
        targets: [{ id: 'target', ...defineTarget(self, model), ...INPUTS[self.type ?? ''], ...request }],
      };
    },
    check(self, model) {
      checkTarget(self, model);
      if (kindName(self.to!) === 'eventbridge-destination') model.get(self.to);
      if (isFifo(model, self.to!))
        assume(
          !self.type &&
            model.all('eventbridge-rule').filter(({ to }) => to === self.to).length === 1 &&
            !model.all().some(({ to }) => to === self.from),
          'no two events have one body',
        );
      if (kindName(self.to!) !== 'eventbridge-bus') return;
      assume(self.type === undefined, 'a bus gets the whole event');
      assume(
        !model.all('eventbridge-rule').some(({ to }) => to === self.from),
        'an event passes two buses at most',
      );
    },
    offer(self, event, model) {
      if (self.isDisabled || !detailMatches(self, event)) return;
      const brought =
        model.has(self.to) && kindName(self.to) === 'eventbridge-bus' ? event.brought : undefined;
      const sent = { ...inputOf(self, event), brought, key: isFifo(model, self.to!) ? 'k1' : undefined };
      const isOnce = ['sqs-queue', 'eventbridge-bus'].includes(kindName(self.to!));
      deliver(self, isOnce ? sent : model.atLeastOnce(sent), model, sent);
    },
  },

  'eventbridge-archive': {
    protocol: 'aws',
    role: 'log',
    receivers: ['admin'],
    generate: (dice) => ({
      from: dice.some('eventbridge-bus'),
      filter: dice.pick(filtersIn('pattern')),
      ttlMinutes: dice.maybe(DAY_MINUTES),
    }),
    channel: ({ name }) => `eventbridge-archive.${name}`,
    define: (self) => ({
      name: self.name,
      bus: self.from,
      pattern: self.filter && patternOf(self),
      retentionDays: self.ttlMinutes && self.ttlMinutes / DAY_MINUTES,
    }),
    offer(self, event, model) {
      if (detailMatches(self, event)) model.store(self, { ...event, way: undefined });
    },
    run: (self, model) => model.applyRetention(self),
  },

  // The requests that the explorer's HTTP server has got are its log.
  'eventbridge-destination': {
    protocol: 'aws',
    role: 'log',
    receivers: ['webhook'],
    generate: (dice) => ({
      type: dice.pick(['body-parameters', 'basic', undefined]),
      fails: dice.maybe('once'),
    }),
    define: ({ name, type }) => ({
      name,
      url: 'http://<webhooks>/*',
      method: 'PUT',
      auth:
        type === 'basic'
          ? { basic: { username: 'user', password: 'secret' } }
          : { apiKey: { name: 'key', value: 'secret' } },
    }),
    accept(self, copy, model) {
      assume(!self.fails || model.during !== 'crash', 'no crash uses up the retry');
      const login = self.type === 'basic' ? `Basic ${btoa('user:secret')}` : 'secret';
      model.store(self, { ...copy, attributes: [['request', `PUT ?rule=query header ${login}`]] });
    },
  },
};
