import { TooManyFields, type ProtobufReader } from '../../../base/protobuf/reader.ts';
import { WIRE_VARINT } from '../../../base/protobuf/tags.ts';
import { NO_LIST, NO_MAP, type Nested, type Slot, type Values } from './field-slot.ts';
import { DECODING_LIMITS } from './limits.ts';

/** Reads the value that follows `tag`. Lists, maps and messages are merged into their value so far, `before`. */
export function readField(slot: Slot, before: unknown, reader: ProtobufReader, tag: number): unknown {
  switch (slot.kind) {
    case 'string':
      return reader.string();
    case 'bytes':
      return reader.bytes();
    case 'bool':
      return reader.bool();
    case 'int32':
      return reader.int32();
    case 'int64':
      return reader.bigInt64();
    case 'count':
      return reader.int64();
    case 'counts':
      return readCounts(before === NO_LIST ? [] : (before as number[]), reader, tag);
    case 'map':
      return readEntry(before as Map<string, string>, reader);
    case 'message':
      return readNested(slot.type as Nested, before as Values | undefined, reader);
    case 'messages': {
      const list = before === NO_LIST ? [] : (before as unknown[]);
      if (list.length < slot.keptMax) list.push(readNested(slot.type as Nested, undefined, reader));
      else reader.span();
      return list;
    }
  }
}

function readCounts(list: number[], reader: ProtobufReader, tag: number): readonly number[] {
  const { sequencesMax } = DECODING_LIMITS;
  if ((tag & 7) === WIRE_VARINT) list.push(reader.int64());
  else {
    const outerEnd = reader.enter();
    while (reader.at < reader.end && list.length <= sequencesMax) list.push(reader.int64());
    reader.leave(outerEnd);
  }
  if (list.length > sequencesMax) throw new TooManyFields(sequencesMax);
  return list;
}

export function readEntry(before: ReadonlyMap<string, string>, reader: ProtobufReader): Map<string, string> {
  return reader.stringMapEntry(
    before === NO_MAP ? new Map<string, string>() : (before as Map<string, string>),
  );
}

export function readNested(type: Nested, before: Values | undefined, reader: ProtobufReader): Values {
  const outerEnd = reader.enter();
  const values = type.read(reader, before ?? type.empty());
  reader.leave(outerEnd);
  return values;
}
