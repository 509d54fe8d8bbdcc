import { ABILITIES } from '../model/abilities.js';
import { FIELDS, OVERHEAD_BYTES_MAX } from '../model/copy.js';
import { DURATIONS, kindName, type Dice, type Kind } from '../model/model.js';
import {
  fromBytes,
  type Attribute,
  type AttributeType,
  type ClientName,
  type Message,
  type Resource,
} from '../script.js';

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

function generateBody(dice: Dice, { via, kind, number }: Addressed): string | null {
  const json = `{"n":"#${number}","colour":"${dice.pick(['red', 'blue'])}","total":${dice.pick([7, 250])},"id":${LONG},"price":1.10}`;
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
  if (shape === 'large' && kind.bytesMax !== undefined) {
    const bytes =
      kind.bytesMax + dice.pick([1, 0, -1, -OVERHEAD_BYTES_MAX, -OVERHEAD_BYTES_MAX, -kind.bytesMax * 0.625]);
    const frame = `{"n":"#${number}"}`;
    return frame.replace('"}', `<${bytes - frame.length} dots>"}`);
  }
  if (shape === 'json' || via === 'eventbridge') return json;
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
  const total = dice.pick(['7', '250']);
  const attributes: Attribute[] = [
    ['colour', dice.pick(['red', 'red', 'blue'])],
    numeric ? ['total', total, numeric] : ['total', total],
  ];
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
  const hasKeys = /^(amqp-exchange|pubsub|servicebus)/.test(kindName(target.name));
  return hasKeys ? dice.pick([undefined, undefined, ...TEXT_KEYS]) : undefined;
}

export function generateMessage(dice: Dice, addressed: Addressed): Message {
  const { via, target, kind, number } = addressed;
  const { protocol, timers = [] } = ABILITIES[via];
  const fields = FIELDS[protocol];
  const deduplicates = target.deduplicates ?? (target.isGrouped && protocol === 'aws');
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
    contentType: fields.includes('contentType') ? dice.maybe('application/x-thing') : undefined,
    correlationId: fields.includes('correlationId') ? dice.maybe(`c${number}`) : undefined,
    time: fields.includes('time') ? dice.maybe('1700000000123') : undefined,
    ...(isTimed && { [dice.pick(timers)]: dice.pick(DURATIONS) }),
  };
}
