import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { EXIT } from '../../../src/app/cli/terminal/output.ts';
import { deployedConfig } from '../../support/deploy-files/deployed-settings.ts';
import { program } from '../../support/harness/foreign.ts';

const folder = join(import.meta.dirname, '../../../deploy/systemd');
const unitFile = join(folder, 'polymq.service');
const unit = readFileSync(unitFile, 'utf8');
const example = readFileSync(join(folder, 'polymq.env'), 'utf8');

function assignments(text: string, pattern: RegExp): Record<string, string> {
  return Object.fromEntries([...text.matchAll(pattern)].map(([, name = '', value = '']) => [name, value]));
}

describe('the systemd unit', () => {
  const directives = assignments(unit, /^(\w+)=(.*)$/gm);
  const environment = assignments(unit, /^Environment=(\w+)=(.*)$/gm);

  it('keeps the store in its state directory and listens on loopback with the example file', async () => {
    const config = await deployedConfig({ ...environment, ...assignments(example, /^(\w+)=(.*)$/gm) });
    expect(config.store.path).toBe(`/var/lib/${directives['StateDirectory']}`);
    expect(config.host).toBe('localhost');
    expect(Number(directives['TimeoutStopSec']) * 1000).toBeGreaterThan(2 * config.shutdown.graceMs);
  });

  it('has an example file whose commented-out settings are valid too', async () => {
    const config = await deployedConfig(assignments(example, /^#?(\w+)=(.*)$/gm), { all: true });
    expect(config).toMatchObject({
      store: { engine: 'nats', minFreeBytes: 2 ** 30 },
      grpc: { enable: false },
    });
  });

  it('never stops restarting a broker that fails for another reason', () => {
    expect(directives).toMatchObject({ Restart: 'always', StartLimitIntervalSec: '0' });
  });

  it('does not restart a broker whose configuration is invalid', () => {
    expect(Number(directives['RestartPreventExitStatus'])).toBe(EXIT.usage);
  });

  it.skipIf(program('systemd-analyze') === undefined)(
    'passes systemd-analyze verify without a warning',
    () => {
      const { stdout, stderr, status } = spawnSync('systemd-analyze', ['verify', '--man=no', unitFile], {
        encoding: 'utf8',
      });
      expect({ stdout, stderr, status }).toEqual({ stdout: '', stderr: '', status: 0 });
    },
  );
});
