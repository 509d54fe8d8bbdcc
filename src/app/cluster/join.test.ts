import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../../test/support/harness/folder.ts';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { joinCluster } from './join.ts';
import { configFrom, type ConfigOverrides } from '../read-config.ts';

/** Nothing listens on this port. A bad file must be reported before any connection is tried. */
const NOWHERE = 'nats://127.0.0.1:1';

function joining(nats: ConfigOverrides['nats']): Promise<unknown> {
  return joinCluster({
    config: configFrom({ store: { engine: 'nats' }, nats: { url: NOWHERE, ...nats } }),
    id: 'node',
    about: () => ({ role: 'node' }),
    clock: new ManualClock(),
    log: silentLog,
  });
}

describe('the credential and TLS files for NATS', () => {
  it.each([
    ['NATS_CA_FILENAME', (file: string) => ({ caFilename: file })],
    ['NATS_CERT_FILENAME', (file: string) => ({ certFilename: file, keyFilename: file })],
    ['NATS_CREDENTIALS_FILENAME', (file: string) => ({ credentialsFilename: file })],
    ['NATS_NKEY_FILENAME', (file: string) => ({ nkeyFilename: file })],
  ])('%s is named when it cannot be read', async (name, settings) => {
    const folder = temporaryFolder();
    try {
      const missing = join(folder.path, 'nothing');
      const refusal = (file: string, reason: string): object => ({
        kind: 'precondition',
        message: `${name}: ${file} cannot be read: ${reason}`,
      });
      await expect(joining(settings(missing))).rejects.toMatchObject(
        refusal(missing, 'no such file or directory (ENOENT)'),
      );
      await expect(joining(settings(folder.path))).rejects.toMatchObject(
        refusal(folder.path, 'illegal operation on a directory (EISDIR)'),
      );
    } finally {
      folder.remove();
    }
  });

  it('are named in the error when they are not PEM', async () => {
    const folder = temporaryFolder();
    try {
      const file = join(folder.path, 'file');
      writeFileSync(file, 'hello');
      const holds = (name: string): string => `${name}: ${file} is not in PEM format`;
      await expect(joining({ caFilename: file })).rejects.toThrow(holds('NATS_CA_FILENAME'));
      await expect(joining({ certFilename: file, keyFilename: file })).rejects.toThrow(
        holds('NATS_CERT_FILENAME'),
      );
    } finally {
      folder.remove();
    }
  });
});
