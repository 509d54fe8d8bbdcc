import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';

const PACKAGES = ['@bufbuild/buf@1.75.0', '@bufbuild/protoc-gen-es@2.13.0'];
const folder = join(import.meta.dirname, '../.cache/tools/protobuf');

/** Installs the Protobuf generators and returns their paths. They take over 130 MB, so `npm ci` leaves them out. */
export function installProtobufTools(): { buf: string; protocGenEs: string } {
  mkdirSync(folder, { recursive: true });
  const flags = ['--save-exact', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'];
  execFileSync('npm', ['install', '--prefix', folder, ...flags, ...PACKAGES], { stdio: ['ignore', 2, 2] });
  const bin = join(folder, 'node_modules/.bin');
  return { buf: join(bin, 'buf'), protocGenEs: join(bin, 'protoc-gen-es') };
}
