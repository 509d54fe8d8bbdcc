/* Compares what a client has received with what the model expects. */
import { Violation as RigViolation, type Verdict as MessageVerdict } from '../support/history/violation.ts';
import type { Envelope, Expected } from './model/copy.ts';
import { fromBytes, PROPERTIES, type Attribute, type Message } from './script.ts';

export type Verdict =
  | MessageVerdict
  | 'surplus'
  | 'refused'
  | 'accepted'
  | 'restless'
  | 'stuck'
  | 'misreported'
  | 'error';

export class Violation extends RigViolation<Verdict> {}

/** A message that a client has got. It has the field `key` only if the client can see keys. */
export type Received = Message & Pick<Expected, 'deliveryCount' | 'isRedelivered'>;

const COUNTS = ['deliveryCount', 'isRedelivered'] as const;

/** Parses JSON with each number as a marked string, so that no digit changes. */
function parseExactly(json: string): Record<string, unknown> {
  return JSON.parse(
    json.replace(/"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g, (token) =>
      token.startsWith('"') ? token : `"number:${token}"`,
    ),
  );
}

function unwrap(body: string, envelope: Envelope): string {
  const fields = parseExactly(Buffer.from(body, 'latin1').toString());
  if (envelope === 'event')
    return fromBytes(JSON.stringify(fields['detail']).replace(/"number:([^"]+)"/g, '$1'));
  if (envelope === 'bytes') return fromBytes(Buffer.from(fields['bodyBase64'] as string, 'base64'));
  return fromBytes(fields[envelope === 'text' ? 'body' : 'Message'] as string);
}

function hasBody({ body, envelopes }: Expected, received: Received): boolean {
  if (envelopes === undefined) return body === received.body;
  try {
    return body === envelopes.reduce(unwrap, received.body ?? '');
  } catch {
    return false;
  }
}

function valuesNamed(attributes: readonly Attribute[] | undefined, name: string): string {
  return JSON.stringify(attributes?.filter(([one]) => one === name).map(([, value, type]) => [value, type]));
}

/** The fields that differ. The broker may add attributes of its own. */
function differences(expected: Expected, received: Received): string[] {
  const attributes = [...(expected.attributes ?? []), ...(expected.marks ?? [])];
  const names = [...new Set(attributes.map(([name]) => name))];
  return [
    ...(hasBody(expected, received) ? [] : ['body']),
    ...(expected.key !== undefined && 'key' in received && expected.key !== received.key ? ['key'] : []),
    ...PROPERTIES.filter((one) => expected[one] !== undefined && expected[one] !== received[one]),
    ...COUNTS.filter(
      (one) => expected[one] !== undefined && received[one] !== undefined && expected[one] !== received[one],
    ),
    ...(expected.absent ?? [])
      .filter((name) => received.attributes?.some(([one]) => one === name))
      .map((name) => `attribute ${name}`),
    ...names
      .filter((name) => valuesNamed(attributes, name) !== valuesNamed(received.attributes, name))
      .map((name) => `attribute ${name}`),
  ];
}

const fits = (expected: Expected, received: Received): boolean =>
  differences(expected, received).length === 0;

export function formatMessage(message: Expected): string {
  return JSON.stringify(message, [
    'body',
    'envelopes',
    'key',
    ...PROPERTIES,
    ...COUNTS,
    'attributes',
    'marks',
  ]);
}

/** Pairs as many messages as possible. Equal bodies can come by several paths, so the first that fits may be the wrong one. */
function pairUp(
  expected: readonly Expected[],
  received: readonly Received[],
): { missing: Expected[]; extra: Received[] } {
  const partners = new Map<number, Expected>();
  const place = (one: Expected, tried: Set<number>): boolean =>
    received.some((candidate, i) => {
      if (tried.has(i) || !fits(one, candidate)) return false;
      tried.add(i);
      if (partners.has(i) && !place(partners.get(i)!, tried)) return false;
      partners.set(i, one);
      return true;
    });
  const missing = expected.filter((one) => !one.isOptional && !place(one, new Set()));
  for (const one of expected) if (one.isOptional) place(one, new Set());
  return { missing, extra: received.filter((_, i) => !partners.has(i)) };
}

function findOvertaking(expected: readonly Expected[], received: readonly Received[]): Expected | undefined {
  const positions = new Map<string, number>();
  return expected.find((one) => {
    if (one.lane === undefined || one.isOptional) return false;
    const previous = positions.get(one.lane) ?? -1;
    const position = received.findIndex((candidate, i) => i > previous && fits(one, candidate));
    positions.set(one.lane, position);
    return position < 0;
  });
}

/** A message that has arrived before one of a lower rank, even if equal messages are paired in its favour. */
function findOutranked(expected: readonly Expected[], received: readonly Received[]): Expected | undefined {
  const ranked = expected.filter(({ rank, isOptional }) => rank !== undefined && !isOptional);
  const firsts = ranked.map((one) => received.findIndex((candidate) => fits(one, candidate)));
  return ranked.find((one) => {
    const last = received.findLastIndex((candidate) => fits(one, candidate));
    return ranked.some((other, i) => other.rank! < one.rank! && firsts[i]! > last);
  });
}

export function compare(
  place: string,
  known: readonly Expected[],
  received: readonly Received[],
): Violation | undefined {
  const expected = known.filter(({ isGone }) => !isGone);
  const {
    missing: [lost],
    extra,
  } = pairUp(expected, received);
  const surplus = extra.filter((one) => !expected.some((other) => other.mayRepeat && fits(other, one)));
  const strangers = surplus.filter((one) => !expected.some((other) => fits(other, one)));
  if (lost !== undefined) {
    const nearest = strangers.find((one) => hasBody(lost, one)) ?? strangers[0];
    if (nearest === undefined) return new Violation('lost', `${place} lacks ${formatMessage(lost)}`);
    const fields = differences(lost, nearest).join(', ');
    return new Violation(
      'altered',
      `${place} has another ${fields}\n  expected ${formatMessage(lost)}\n  received ${formatMessage(nearest)}`,
    );
  }
  if (strangers[0]) return new Violation('unexpected', `${place} gave ${formatMessage(strangers[0])}`);
  if (surplus[0])
    return new Violation('repeated', `${place} gave ${formatMessage(surplus[0])} once too often`);
  const early = findOvertaking(expected, received) ?? findOutranked(expected, received);
  return (
    early &&
    new Violation('reordered', `${place} gave ${formatMessage(early)} before a message that must come first`)
  );
}
