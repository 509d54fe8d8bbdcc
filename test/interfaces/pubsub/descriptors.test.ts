import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { createRegistry, ScalarType, type DescField } from '@bufbuild/protobuf';
import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import { file_google_pubsub_v1_pubsub } from '../../../src/connectors/gcp/wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { file_google_pubsub_v1_schema } from '../../../src/connectors/gcp/wire/gen/google/pubsub/v1/schema_pb.ts';

const CLIENT_PROTOS = createRequire(import.meta.url).resolve('@google-cloud/pubsub/build/protos/protos.json');

function typeOf(field: DescField): string {
  return field.message?.name ?? field.enum?.name ?? ScalarType[field.scalar!].toLowerCase();
}

/** One line for each field, enum value and method. */
function ourMembers(): string[] {
  return [...createRegistry(file_google_pubsub_v1_pubsub, file_google_pubsub_v1_schema)].flatMap((type) => {
    const parent = `.${type.typeName}`;
    if (type.kind === 'message')
      return type.fields.map(
        (field) =>
          `${parent}.${field.jsonName} = ${field.number} ${field.fieldKind === 'list' ? 'repeated ' : ''}${typeOf(field)}`,
      );
    if (type.kind === 'enum') return type.values.map(({ name, number }) => `${parent}.${name} = ${number}`);
    if (type.kind === 'service')
      return type.methods.map(({ name, input, output }) => `${parent}.${name}(${input.name}) ${output.name}`);
    return [];
  });
}

function clientMembers(type: protobuf.ReflectionObject): string[] {
  const parent = type.fullName;
  const short = (name: string): string | undefined => name.split('.').at(-1);
  if (type instanceof protobuf.Enum)
    return Object.entries(type.values).map(([name, number]) => `${parent}.${name} = ${number}`);
  if (type instanceof protobuf.Service)
    return type.methodsArray.map(
      (method) => `${parent}.${method.name}(${short(method.requestType)}) ${short(method.responseType)}`,
    );
  const fields = type instanceof protobuf.Type ? type.fieldsArray : [];
  return [
    ...fields.map(
      (field) =>
        `${parent}.${field.name} = ${field.id} ${field.repeated ? 'repeated ' : ''}${short(field.type)}`,
    ),
    ...(type instanceof protobuf.Namespace ? type.nestedArray.flatMap(clientMembers) : []),
  ];
}

describe('the Pub/Sub descriptors', () => {
  it('have every field, enum value and method of the installed client (else run scripts/generate-pubsub-protos.ts)', () => {
    const root = protobuf.Root.fromJSON(
      JSON.parse(readFileSync(CLIENT_PROTOS, 'utf8')) as protobuf.INamespace,
    );
    const theirs = clientMembers(root.lookup('google.pubsub.v1')!);
    const ours = new Set(ourMembers());
    expect(theirs).toContain('.google.pubsub.v1.PubsubMessage.orderingKey = 5 string');
    expect(theirs.filter((member) => !ours.has(member))).toEqual([]);
  });
});
