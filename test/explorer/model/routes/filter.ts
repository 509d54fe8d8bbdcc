/* Which messages pass a route's filter. */
import type { BodyFilter, Wanted } from '../../route-script.ts';
import type { Resource } from '../../script.ts';
import { assume, findAttribute, isText, type Copy } from '../copy.ts';
import type { Order } from './schemas.ts';

export const BYTE_ORDER_MARK = '\xef\xbb\xbf';

/** A pattern is an object or its JSON. */
export const BODY_FILTERS: Readonly<
  Record<BodyFilter, { readonly pattern: object | string; test(order: Order): boolean }>
> = {
  red: { pattern: '{"colour":["red"]}', test: ({ colour }) => colour === 'red' },
  large: { pattern: { total: [{ numeric: ['>', 100] }] }, test: ({ total }) => total > 100 },
  'blue-and-small': {
    pattern: { colour: [{ prefix: 'bl' }], total: [{ numeric: ['<=', 100] }] },
    test: ({ colour, total }) => colour === 'blue' && total <= 100,
  },
  'not-red': { pattern: { colour: [{ 'anything-but': ['red'] }] }, test: ({ colour }) => colour !== 'red' },
  listed: { pattern: { total: [1, 101, 7] }, test: ({ total }) => [1, 101, 7].includes(total) },
};

function isWanted(wanted: Wanted, value: string | undefined): boolean {
  const patterns = [wanted].flat().map((one) => String(one).replaceAll('.', '\\.').replaceAll('*', '.*'));
  return value !== undefined && new RegExp(`^(${patterns.join('|')})$`).test(value);
}

export function hasControls({ body, envelopes }: Copy): boolean {
  return envelopes === undefined && body?.includes('\0') === true;
}

/** The model does not follow the routing keys that AMQP's default exchange gives, or keys that a target has replaced. */
export function knownKey({ key, hops, protocols, wasDeadLetter }: Copy): string | undefined {
  const isKnown =
    key === undefined
      ? !protocols.includes('amqp') && hops === 0
      : (hops === 0 ? /^[\w./*-]{1,60}$/ : /^k\d$/).test(key);
  assume(isKnown && !wasDeadLetter, 'the key is known');
  return key;
}

export function passesAttributes({ route }: Resource, copy: Copy): boolean {
  return Object.entries(route?.attributes ?? {}).every(([name, wanted]) =>
    isWanted(wanted, findAttribute(copy, name)?.[1]),
  );
}

/** Undefined if nobody can tell. */
export function passesContent({ route = {} }: Resource, copy: Copy): boolean | undefined {
  if (route.keys !== undefined && !isWanted(route.keys, knownKey(copy))) return false;
  if (route.body === undefined) return true;
  assume(copy.envelopes === undefined, 'the model knows the fields of the body');
  if (!isText(copy) || hasControls(copy)) return undefined;
  const text = (copy.body ?? '').replace(BYTE_ORDER_MARK, '');
  if (!text.startsWith('{')) return false;
  if (!text.endsWith('}')) return undefined;
  return text.includes('"colour"') && BODY_FILTERS[route.body].test(JSON.parse(text) as Order);
}
