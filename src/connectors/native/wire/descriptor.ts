import { createFileRegistry, fromBinary, type DescFile } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import { DESCRIPTORS } from './descriptors.ts';

/** The .proto files of the native API. None of them imports another. */
export function protoFiles(): readonly DescFile[] {
  return Object.values(DESCRIPTORS).flatMap((text) => {
    const proto = fromBinary(FileDescriptorProtoSchema, Buffer.from(text, 'base64'));
    return [...createFileRegistry(proto, () => undefined).files];
  });
}
