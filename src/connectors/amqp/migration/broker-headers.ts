import { numberOf } from '../mapping/publish-properties.ts';
import { WireReader } from '../wire/bytes.ts';
import { readEntries, skipValue } from '../wire/field-table.ts';

const FLAGS_BEFORE_HEADERS = [0x8000, 0x4000];
const FLAG_HEADERS = 0x2000;

/** Cuts a numeric header that RabbitMQ adds to a delivery out of a property list. All other bytes stay as they are. */
export function takeHeader(
  properties: Buffer,
  name: string,
): { readonly value: number | undefined; readonly rest: Buffer } {
  const reader = new WireReader(properties, 0, properties.length);
  const flags = properties.readUInt16BE(reader.take(2));
  if ((flags & FLAG_HEADERS) === 0) return { value: undefined, rest: properties };
  for (const flag of FLAGS_BEFORE_HEADERS) if ((flags & flag) !== 0) reader.take(reader.octet());
  const lengthAt = reader.take(4);
  const length = properties.readUInt32BE(lengthAt);
  for (let start = lengthAt + 4; start < lengthAt + 4 + length;) {
    const isWanted = reader.shortString() === name;
    skipValue(reader);
    const end = properties.length - reader.left;
    if (isWanted) {
      const rest = Buffer.concat([properties.subarray(0, start), properties.subarray(end)]);
      rest.writeUInt32BE(length - (end - start), lengthAt);
      return { value: numberOf(readEntries(new WireReader(properties, start, end)).get(name)), rest };
    }
    start = end;
  }
  return { value: undefined, rest: properties };
}
