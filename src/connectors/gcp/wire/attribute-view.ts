import { tagOf, WIRE_LENGTH } from '../../../base/protobuf/tags.js';
import { ProtobufWriter } from '../../../base/protobuf/writer.js';
import type { AttributeView } from './publish.js';

const ATTRIBUTES = tagOf(2, WIRE_LENGTH);

/** An attribute in the form in which a Publish request carries it. */
export function attributeView(name: string, text: string): AttributeView {
  const writer = new ProtobufWriter();
  writer.stringMap(ATTRIBUTES, new Map([[name, text]]));
  return { field: writer.view(), key: Buffer.from(name), value: Buffer.from(text) };
}
