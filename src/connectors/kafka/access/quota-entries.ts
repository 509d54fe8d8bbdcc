/** Converts Kafka's quota entries, from a request or from the configuration, to the broker's rates. */
import type { ByteRates, Direction, QuotaSubject, RateEntry } from '../../kit/quotas/quota.ts';
import { repeatedKeys } from '../session/lists.ts';
import { QUOTA_NAME_CHARS_MAX } from '../session/quota.ts';
import { ErrorCode, KafkaError, quoted } from '../wire/errors.ts';
import type { AlterClientQuotasRequestEntryData as Entry } from '../wire/gen/messages.ts';
import { DEFAULT_ENTITY, type QuotaDefinition } from './config.ts';

export const USER = 'user';
export const CLIENT_ID = 'client-id';
export const IP = 'ip';
export const ENTITY_TYPES: ReadonlySet<string> = new Set([USER, CLIENT_ID, IP]);
export const RATES: ReadonlyMap<string, Direction> = new Map([
  ['producer_byte_rate', 'send'],
  ['consumer_byte_rate', 'receive'],
]);

function invalidRequest(message: string): KafkaError {
  return new KafkaError(ErrorCode.INVALID_REQUEST, message);
}

/** Throws INVALID_REQUEST. */
export function rateEntryOf({
  user,
  clientId,
  producerByteRate,
  consumerByteRate,
}: QuotaDefinition): RateEntry {
  const entity = Object.entries({ [USER]: user, [CLIENT_ID]: clientId }).flatMap(([entityType, name]) =>
    name === undefined ? [] : { entityType, entityName: name === DEFAULT_ENTITY ? null : name },
  );
  const ops = Object.entries({
    producer_byte_rate: producerByteRate,
    consumer_byte_rate: consumerByteRate,
  }).flatMap(([key, value]) => (value === undefined ? [] : { key, value, remove: value === 0 }));
  if (ops.length === 0) throw invalidRequest('A quota needs producerByteRate or consumerByteRate.');
  return { subject: subjectOf({ entity, ops }), rates: ratesOf({ entity, ops }) };
}

/** Throws INVALID_REQUEST. */
export function subjectOf({ entity }: Entry): QuotaSubject {
  const names = new Map(entity.map(({ entityType, entityName }) => [entityType, entityName]));
  if (
    names.size === 0 ||
    (names.has(IP) && names.size > 1) ||
    [...names.keys()].some((type) => !ENTITY_TYPES.has(type))
  )
    throw invalidRequest('A quota is for a user, a client id, or both.');
  if ([...names.values()].some((name) => name === '' || (name?.length ?? 0) > QUOTA_NAME_CHARS_MAX))
    throw invalidRequest(`A name in a quota has 1 to ${QUOTA_NAME_CHARS_MAX} characters.`);
  return { user: names.get(USER), application: names.get(CLIENT_ID) };
}

/** Throws INVALID_REQUEST. */
export function ratesOf({ entity, ops }: Entry): ByteRates {
  if (repeatedKeys(ops, ({ key }) => key).size > 0)
    throw invalidRequest('The request names a quota more than once.');
  const isForIp = entity[0]?.entityType === IP;
  const rates: { [Name in Direction]?: number | undefined } = {};
  for (const { key, value, remove } of ops) {
    const direction = isForIp ? undefined : RATES.get(key);
    if (remove && direction === undefined) continue;
    if (direction === undefined)
      throw invalidRequest(
        `Polymq cannot enforce the quota ${quoted(key)}. It has producer_byte_rate and consumer_byte_rate, for users and client ids.`,
      );
    if (!remove && !(Number.isInteger(value) && value > 0 && value <= 2 ** 63))
      throw invalidRequest(`${key} must be a whole number above 0.`);
    rates[direction] = remove ? undefined : value;
  }
  return rates;
}
