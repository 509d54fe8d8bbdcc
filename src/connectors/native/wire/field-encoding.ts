import type { ProtobufWriter } from '../../../base/protobuf/writer.ts';
import type { Slot, Values } from './field-slot.ts';

/** Writes a field with its tag. The caller leaves out default values. */
export function writeField(slot: Slot, value: unknown, writer: ProtobufWriter): void {
  const { tag } = slot;
  switch (slot.kind) {
    case 'string':
      writer.string(tag, value as string);
      return;
    case 'bytes':
      if ((value as Uint8Array).length > 0) writer.bytes(tag, value as Uint8Array);
      return;
    case 'bool':
      writer.int(tag, 1);
      return;
    case 'int32':
    case 'count':
      writer.int(tag, value as number);
      return;
    case 'int64':
      writer.bigInt(tag, value as bigint);
      return;
    case 'counts': {
      const list = value as readonly number[];
      const lengthBefore = writer.length;
      for (let at = list.length - 1; at >= 0; at--) writer.varint(list[at] ?? 0);
      if (list.length > 0) writer.header(tag, lengthBefore);
      return;
    }
    case 'map':
      writer.stringMap(tag, value as ReadonlyMap<string, string>);
      return;
    case 'message':
      writeMessage(slot, value as Values, writer);
      return;
    case 'messages': {
      const list = value as readonly Values[];
      for (let at = list.length - 1; at >= 0; at--) writeMessage(slot, list[at] ?? {}, writer);
    }
  }
}

function writeMessage(slot: Slot, value: Values, writer: ProtobufWriter): void {
  const lengthBefore = writer.length;
  slot.type?.write(value, writer);
  writer.header(slot.tag, lengthBefore);
}
