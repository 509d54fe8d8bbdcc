import { tagOf, WIRE_LENGTH } from '../../../base/protobuf/tags.ts';
import { ProtobufWriter } from '../../../base/protobuf/writer.ts';
import type { AttributeView } from './publish.ts';

const ATTRIBUTES = tagOf(2, WIRE_LENGTH);

/** An attribute in the form in which a Publish request carries it. */
export function attributeView(name: string, text: string): AttributeView {
  const writer = new ProtobufWriter();
  writer.stringMap(ATTRIBUTES, new Map([[name, text]]));
  return { field: writer.view(), key: Buffer.from(name), value: Buffer.from(text) };
}
