import { as, NULL, type Fields, type Value } from '../../../../transport/amqp10/types/value.ts';
import type { TranslatedChannel } from '../../translated/channel.ts';
import type { TranslatedConnection } from '../../translated/connection.ts';
import { EMPTY_TABLE, type FieldTable } from '../../wire/field-table.ts';
import { unquoted } from '../addresses.ts';
import { shortText, tableOf } from '../messages/field-values.ts';

/** A request of HTTP over AMQP. */
export interface Request {
  readonly connection: TranslatedConnection;
  readonly channel: TranslatedChannel;
  /** The part of the path that names the resource, still percent-encoded. */
  readonly segment: string;
  readonly query: URLSearchParams;
  readonly body: Value;
}

export interface Answer {
  readonly status: number;
  readonly body: Value;
}

export const NO_CONTENT: Answer = { status: 204, body: NULL };

/** Becomes an answer with this status, and the message as its body. */
export class StatusError extends Error {
  override readonly name = 'StatusError';
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export function checkedName(name: string | undefined): string {
  if (name === undefined || shortText(name) === undefined)
    throw new StatusError(400, 'A name or a key must be correctly encoded text of at most 255 bytes');
  if (/[\r\n]/.test(name))
    throw new StatusError(400, `Bad name '${name}': line feed and carriage return characters not allowed`);
  return name;
}

export function nameIn(segment: string): string {
  return checkedName(unquoted(segment));
}

export function refuseReserved({ connection }: Request, kind: 'queue' | 'exchange', name: string): void {
  if (kind === 'exchange' && name === '')
    throw new StatusError(403, 'operation not permitted on the default exchange');
  if (name.startsWith('amq.'))
    throw new StatusError(
      403,
      `${kind} '${name}' in vhost '${connection.session.vhost.name}' starts with reserved prefix 'amq.'`,
    );
}

/** The map in a request's body. `types` has the type of each field that it may have. */
export function bodyFields(
  { body }: Request,
  subject: string,
  types: Readonly<Record<string, Value['type']>>,
): Fields {
  const fields = as.fields(body);
  if (fields === undefined) throw new StatusError(400, 'The body must be a map with string keys');
  for (const [name, { type }] of fields)
    if (!Object.hasOwn(types, name) || types[name] !== type)
      throw new StatusError(400, `bad ${subject} '${name}'`);
  return fields;
}

export function argumentsIn(fields: Fields): FieldTable {
  const value = fields.get('arguments');
  if (value === undefined) return EMPTY_TABLE;
  const given = as.fields(value);
  const table = given && tableOf(given);
  if (table === undefined || table.size !== given?.size)
    throw new StatusError(
      400,
      'unsupported argument: names must be short texts, and values must have a type of AMQP 0-9-1',
    );
  return table;
}
