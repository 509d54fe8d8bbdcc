import { createRequire } from 'node:module';
import type Avro from 'avsc';
import type * as Croner from 'croner';
import type Protobuf from 'protobufjs';

/* Packages that most brokers never use, loaded at their first use and in the same turn: each takes a MiB or more for good. */

const require = createRequire(import.meta.url);

export const avro = (): typeof Avro => require('avsc') as typeof Avro;
export const croner = (): typeof Croner => require('croner') as typeof Croner;
export const protobufjs = (): typeof Protobuf => require('protobufjs') as typeof Protobuf;
/** The entry files of QuickJS. Only the worker thread that runs Pub/Sub transforms loads them. */
export const quickJsPaths = (): { readonly core: string; readonly variant: string } => ({
  core: require.resolve('quickjs-emscripten-core'),
  variant: require.resolve('@jitl/quickjs-wasmfile-release-sync'),
});
