import type { ClientTexts } from '../../../transport/net/consumer-connection.js';
import { fieldToJson } from '../mapping/json-headers.js';
import type { FieldTable } from '../wire/field-table.js';

/** The connection's name and the client library, from the properties in connection.start-ok. */
export function clientTextsOf(properties: FieldTable): ClientTexts {
  const textOf = (name: string): string | undefined => {
    const field = properties.get(name);
    const value = field && fieldToJson(field);
    return typeof value === 'string' || typeof value === 'number' ? String(value) : undefined;
  };
  const library = ['product', 'version', 'platform'].flatMap((name) => textOf(name) ?? []).join(' ');
  return { name: textOf('connection_name'), library };
}
