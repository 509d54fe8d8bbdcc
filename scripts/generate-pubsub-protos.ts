import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import {
  file_google_protobuf_duration,
  file_google_protobuf_empty,
  file_google_protobuf_field_mask,
  file_google_protobuf_struct,
  file_google_protobuf_timestamp,
  FileDescriptorProtoSchema,
  FileDescriptorSetSchema,
  SourceCodeInfoSchema,
  type FileDescriptorProto,
} from '@bufbuild/protobuf/wkt';
import { installProtobufTools } from './protobuf-tools.ts';

/**
 * Regenerates the Pub/Sub messages in src/connectors/gcp/wire/gen. The descriptors come from Google's Go module, because the protos in
 * the Node client lag behind the service. Needs Go. Run: npm run generate -- pubsub
 */

const GO_MODULE = 'cloud.google.com/go/pubsub/v2@v2.10.0';
const NAMES = ['schema', 'pubsub'];
/** The error details that the connector sends. The others of Google's file are not generated. */
const ERROR_DETAILS = ['google.rpc.ErrorInfo', 'google.rpc.BadRequest'];
const WELL_KNOWN = [
  file_google_protobuf_duration,
  file_google_protobuf_empty,
  file_google_protobuf_field_mask,
  file_google_protobuf_struct,
  file_google_protobuf_timestamp,
];
/** The number of `FileDescriptorProto.syntax`. The generator copies the comment above that statement into its output. */
const SYNTAX_FIELD = 12;
const ESCAPES: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};

const root = join(import.meta.dirname, '..');
const folder = mkdtempSync(join(tmpdir(), 'polymq-protos-'));
const run = (program: string, args: readonly string[]): string =>
  execFileSync(program, args, { cwd: folder, encoding: 'utf8' });

/** The bytes of a Go string literal without its quotes. */
function goBytes(literal: string): Buffer {
  const asLatin1 = (text: string): string => Buffer.from(text).toString('latin1');
  const unescaped = asLatin1(literal).replace(/\\(x..|u....|U.{8}|.)/g, (_, code: string) => {
    if (code.length === 1) return ESCAPES[code] ?? code;
    const character = String.fromCodePoint(parseInt(code.slice(1), 16));
    return code.startsWith('x') ? character : asLatin1(character);
  });
  return Buffer.from(unescaped, 'latin1');
}

/** The descriptor that a generated Go file embeds, with that file's licence header and without Google's annotations. */
function embeddedDescriptor(source: string): FileDescriptorProto {
  const constant = /_rawDesc = "" \+\n([^]*?)\n\n/.exec(source)?.[1] ?? '';
  const bytes = [...constant.matchAll(/^\t"(.*)"/gm)].map(([, literal = '']) => goBytes(literal));
  const file = fromBinary(FileDescriptorProtoSchema, Buffer.concat(bytes), { readUnknownFields: false });
  file.dependency = file.dependency.filter((name) => !name.startsWith('google/api/'));
  const licence = source.slice(0, source.indexOf('\n\n') + 1).replace(/^\/\//gm, '');
  const location = [{ path: [SYNTAX_FIELD], span: [0, 0, 0], leadingDetachedComments: [licence] }];
  file.sourceCodeInfo = create(SourceCodeInfoSchema, { location });
  return file;
}

try {
  const { Dir } = JSON.parse(run('go', ['mod', 'download', '-json', GO_MODULE])) as { Dir: string };
  const files = NAMES.map((name) =>
    embeddedDescriptor(readFileSync(join(Dir, `apiv1/pubsubpb/${name}.pb.go`), 'utf8')),
  );
  const { buf, protocGenEs } = installProtobufTools();
  const image = join(folder, 'image.binpb');
  const set = create(FileDescriptorSetSchema, { file: [...WELL_KNOWN.map(({ proto }) => proto), ...files] });
  writeFileSync(image, toBinary(FileDescriptorSetSchema, set));
  const plugin = {
    local: protocGenEs,
    out: join(root, 'src/connectors/gcp/wire/gen'),
    opt: 'target=ts,import_extension=ts,erasable_syntax=true',
  };
  const template = JSON.stringify({ version: 'v2', plugins: [plugin] });
  run(buf, ['generate', image, '--template', template, '--path', 'google/pubsub/v1']);
  const details = 'google/rpc/error_details.proto';
  cpSync(join(root, 'node_modules/google-gax/build/protos', details), join(folder, details));
  run(buf, ['generate', '.', '--template', template, ...ERROR_DETAILS.flatMap((type) => ['--type', type])]);
} finally {
  rmSync(folder, { recursive: true, force: true });
}
