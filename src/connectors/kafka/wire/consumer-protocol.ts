// What classic consumer groups put into the opaque bytes of JoinGroup and SyncGroup: a version, and then the message.
import { MalformedRequest } from './errors.ts';
import { EMBEDDED } from './gen/apis.ts';
import type { ConsumerProtocolAssignment, ConsumerProtocolSubscription } from './gen/messages.ts';
import { MessageReader } from './reader.ts';
import type { Field, Sparse } from './schema.ts';
import { MessageWriter } from './writer.ts';

const VERSION: readonly Field[] = [{ name: 'version', type: 'int16' }];

function decode(name: keyof typeof EMBEDDED, bytes: Uint8Array): unknown {
  const prefix = new MessageReader(bytes, 0, false, name);
  const version = prefix.struct(VERSION)['version'] as number;
  if (version < 0) throw new MalformedRequest(`Cannot read ${name}: its version ${version} is negative`);
  const { maxVersion, fields } = EMBEDDED[name];
  // A later version only appends fields.
  return new MessageReader(prefix.rest(), Math.min(version, maxVersion), false, name).struct(fields);
}

function encode(name: keyof typeof EMBEDDED, message: object, version: number): Uint8Array {
  const writer = new MessageWriter(version, false);
  writer.struct(VERSION, { version });
  writer.struct(EMBEDDED[name].fields, message);
  return Buffer.concat(writer.finish());
}

export function decodeSubscription(bytes: Uint8Array): ConsumerProtocolSubscription {
  return decode('ConsumerProtocolSubscription', bytes) as ConsumerProtocolSubscription;
}

export function decodeAssignment(bytes: Uint8Array): ConsumerProtocolAssignment {
  return decode('ConsumerProtocolAssignment', bytes) as ConsumerProtocolAssignment;
}

export function encodeSubscription(
  subscription: Sparse<ConsumerProtocolSubscription>,
  version = 0,
): Uint8Array {
  return encode('ConsumerProtocolSubscription', subscription, version);
}

export function encodeAssignment(assignment: Sparse<ConsumerProtocolAssignment>, version = 0): Uint8Array {
  return encode('ConsumerProtocolAssignment', assignment, version);
}
