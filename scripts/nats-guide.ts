// Derives the NATS settings in docs/reference/own-nats.md from the configuration that `polymq cluster init` writes.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { natsConfig } from '../src/app/cli/cluster-init/nats-config.ts';

export const NATS_GUIDE_FILE = join(import.meta.dirname, '../docs/reference/own-nats.md');

const WRITTEN = natsConfig('host', ['host'], {
  authority: { certificate: '', key: '' },
  administratorVerifier: '',
  natsPassword: '$NATS_PASSWORD',
  routePassword: '$ROUTE_PASSWORD',
  systemPublicKey: '',
  storageBytes: 10 * 1024 ** 3,
});

/** What differs between any two installations. */
const OWN = /^(server_name|name|listen|(client_)?advertise|routes|store_dir|tls)\b|nkey/;
/** What could delete or hide streams, fill a server, or part it from those that have not been restarted yet. */
const UNSAFE_WITH_STREAMS = /^(accounts|max_file_store|authorization)\b/;

/** The written configuration without its comments, and without the settings and blocks that begin with one of the patterns. */
function without(...patterns: readonly RegExp[]): string {
  const kept: string[] = [];
  let skippedDepth = 0;
  for (const line of WRITTEN.split('\n')) {
    const text = line.trim();
    if (text.startsWith('#')) continue;
    if (skippedDepth === 0 && !patterns.some((pattern) => pattern.test(text))) kept.push(line);
    else if (/[[{]$/.test(text)) skippedDepth++;
    else if (/^[\]}]$/.test(text)) skippedDepth--;
  }
  return kept
    .join('\n')
    .replaceAll(/\n{3,}/g, '\n\n')
    .trim();
}

/**
 * Neither block sets `system_account`, and the first uses NATS's default name for it. So adding the wrong block never
 * renames a cluster's system account, after which NATS would delete its streams.
 */
export function natsSettings(): Readonly<Record<'forNew' | 'forExisting', string>> {
  return {
    forNew: without(OWN, /^system_account/)
      .replaceAll(/"(\$\w+_PASSWORD)"/g, '$1')
      .replaceAll(/(?<!\$)\bSYS\b/g, () => '"$SYS"'),
    forExisting: `http_port: 8222\n${without(OWN, /^system_account/, UNSAFE_WITH_STREAMS)}`,
  };
}

/** The page with its two blocks of settings brought up to date. */
export function natsGuide(): string {
  const blocks = Object.values(natsSettings());
  return readFileSync(NATS_GUIDE_FILE, 'utf8').replaceAll(
    /```conf\n.*?```/gs,
    () => `\`\`\`conf\n${blocks.shift() ?? ''}\n\`\`\``,
  );
}
