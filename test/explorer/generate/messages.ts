import { ABILITIES } from '../model/abilities.ts';
import { FIELDS, OVERHEAD_BYTES_MAX } from '../model/copy.ts';
import { COLOURS, SIZES, TOTALS } from '../model/filters.ts';
import { TIMES } from '../model/kinds/kafka-times.ts';
import { DURATIONS, kindName, type Dice, type Kind } from '../model/model.ts';
import {
  fromBytes,
  type Attribute,
  type AttributeType,
  type ClientName,
  type Message,
  type Property,
  type Resource,
} from '../script.ts';

export interface Addressed {
  readonly via: ClientName;
  readonly target: Resource;
  readonly kind: Kind;
  /** Counts the messages of a script. */
  readonly number: number;
}

const LONG = '1234567890123456789';
const VALUES: Readonly<Record<AttributeType, string>> = {
  int: '-7',
  long: LONG,
  decimal: '250',
  'dotnet-decimal': '250',
  boolean: 'true',
  bytes: '/wD+',
};
const TEXT_KEYS = ['k1', 'k1', 'k1', 'k2', 'k2', 'a.b/*', 'k'.repeat(128)];
const BINARY_KEYS = ['', '\0\0\0\x07', '\0\0\0\xc8', fromBytes('é ✓')];

const PROPERTY_VALUES: Readonly<Record<Exclude<Property, 'id'>, readonly (string | undefined)[]>> = {
  contentType: ['application/x-thing'],
  contentEncoding: ['identity', undefined],
  correlationId: ['c', 'c2'],
  replyTo: ['replies', undefined],
  subject: ['paid', 'cancelled'],
  priority: ['0', '1', '3', '5', '9'],
  metadata: ['note'],
  traceContext: ['Root=1-5759e988-bd862e3fe1be46a994272793'],
  time: [TIMES.past, TIMES.past, TIMES.past, TIMES.future],
};

function generateBody(dice: Dice, { via, kind, target, number }: Addressed): string | null {
  if (target.isGrouped && target.deduplicatesBodies && dice.maybe(true)) return '#0';
  const size = dice.pick(['', ...SIZES.map((one) => `"size":"${one}",`)]);
  const json = `{"n":"#${number}","colour":"${dice.pick(COLOURS)}",${size}"total":${dice.pick(TOTALS)},"id":${LONG},"price":1.10}`;
  const shape = dice.pick([
    'text',
    'text',
    'text',
    'text',
    'json',
    'json',
    'unicode',
    'binary',
    'empty',
    'absent',
    'large',
  ]);
  const limit = target.sizeLimit ?? kind.bytesMax;
  if (shape === 'large' && limit !== undefined) {
    const bytes = limit + dice.pick([1, 0, -1, -OVERHEAD_BYTES_MAX, -OVERHEAD_BYTES_MAX, -limit * 0.625]);
    const frame = `{"n":"#${number}"}`;
    return frame.replace('"}', `<${bytes - frame.length} dots>"}`);
  }
  if (shape === 'json' || via === 'eventbridge' || (via === 'sns' && dice.maybe(true))) return json;
  if (shape === 'unicode') return fromBytes(`#${number} é✓😀 <&>"\\\n`);
  if (shape === 'binary' && ABILITIES[via].protocol !== 'aws') return `#${number}\0\xff\xfe`;
  if (shape === 'absent' && via === 'kafka') return null;
  return shape === 'empty' ? '' : `#${number}`;
}

function generateAttributes(dice: Dice, { via }: Addressed): Attribute[] | undefined {
  const { types = [], repeatsAttributes } = ABILITIES[via];
  const count = dice.pick([0, 0, 1, 2, 2, 2, 3, 3, 4, 6, 9, 10, 11, 12]);
  if (count === 0 || via === 'eventbridge') return undefined;
  const numeric = dice.pick([undefined, ...types.filter((type) => /int|decimal/.test(type))]);
  const total = String(dice.pick(TOTALS.filter((one) => one > 0 || numeric === 'int')));
  const attributes: Attribute[] = [
    ['colour', dice.pick(COLOURS)],
    numeric ? ['total', total, numeric] : ['total', total],
  ];
  if (!dice.maybe(true)) attributes.splice(dice.pick([0, 1, 2, 2]), 0, ['size', dice.pick(SIZES)]);
  const odd = dice.maybe<Attribute>(['empty', ''], ['a:b', 'v'], ['Mixed.Case', 'é ✓'], ['digits', LONG]);
  if (odd) attributes.push(odd);
  if (repeatsAttributes && dice.maybe(true)) attributes.push(['twice', '1'], ['twice', '2']);
  while (attributes.length < count) {
    const type = dice.maybe(undefined, ...types);
    const name = `a${attributes.length}`;
    attributes.push(type ? [name, VALUES[type], type] : [name, 'v']);
  }
  return attributes.slice(0, count);
}

function generateKey(dice: Dice, { via, target }: Addressed): string | undefined {
  if (via === 'kafka')
    return dice.pick([undefined, undefined, undefined, ...TEXT_KEYS, dice.pick(BINARY_KEYS)]);
  if (target.isGrouped) return dice.pick(TEXT_KEYS);
  if (target.type === 'topic' && dice.pick([true, false]))
    return dice.pick(['a', 'a.b', 'a.c', 'a.b.c', 'a.b.b.c']);
  const hasKeys = /^(amqp-exchange|pubsub|servicebus)/.test(kindName(target.name));
  return hasKeys ? dice.pick([undefined, undefined, ...TEXT_KEYS]) : undefined;
}

export function generateMessage(dice: Dice, addressed: Addressed): Message {
  const { via, target, kind, number } = addressed;
  const { protocol, timers = [], lacks = [] } = ABILITIES[via];
  const fields = FIELDS[protocol].filter((one) => !lacks.includes(one));
  const deduplicates =
    target.deduplicates ??
    (target.isGrouped && protocol === 'aws' && (!target.deduplicatesBodies || dice.maybe(true)));
  const isTimed =
    timers.length > 0 &&
    kind.role !== 'log' &&
    (target.type === 'x-delayed-message' || dice.maybe(true, false));
  return {
    body: generateBody(dice, addressed),
    key: generateKey(dice, addressed),
    attributes: generateAttributes(dice, addressed),
    id:
      deduplicates || (fields.includes('id') && dice.maybe(true))
        ? dice.pick(['same', `id${number}`])
        : undefined,
    ...Object.fromEntries(
      fields.filter((one) => one !== 'id').map((one) => [one, dice.maybe(...PROPERTY_VALUES[one])]),
    ),
    ...((target.type === 'priority' || (target.type === 'quorum' && fields.includes('priority'))) && {
      priority: dice.pick([undefined, ...PROPERTY_VALUES.priority]),
    }),
    isTransient: via === 'amqp' && kind.protocol === 'amqp' ? dice.maybe(true, undefined) : undefined,
    isRetained: protocol === 'mqtt' ? dice.maybe(true, undefined) : undefined,
    ...(isTimed && { [dice.pick(timers)]: dice.pick(DURATIONS) }),
  };
}
