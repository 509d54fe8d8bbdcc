import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { deployedConfig, openPorts } from '../../support/deploy-files/deployed-settings.ts';
import { isIgnored } from '../../support/deploy-files/dockerfile.ts';
import { buildStage, execForm, finalStage, instruction, laterStages, project } from './image-stages.ts';

describe('the Dockerfile', () => {
  it('runs as a numeric user who is not root and owns the volume', () => {
    const user = instruction('USER').text;
    expect(user).toMatch(/^[1-9]\d*:[1-9]\d*$/);
    const volume = instruction('VOLUME').text;
    expect(instruction('ENV').text.split(' ')).toContain(`STORE_PATH=${volume}`);
    const created = finalStage.find(({ name, text }) => name === 'COPY' && text.endsWith(` ${volume}`));
    expect(created?.flags['chown']).toBe(user);
  });

  it('builds the server stage by default', () => {
    expect(finalStage[0]?.text).toMatch(/ AS server$/);
    expect(laterStages).toEqual([[{ name: 'FROM', flags: {}, text: 'server' }]]);
  });

  it('builds for another architecture without an emulator', () => {
    expect(buildStage[0]?.flags).toEqual({ platform: '$BUILDPLATFORM' });
    expect(instruction('FROM').flags).toEqual({});
    expect(finalStage.filter(({ name }) => name === 'RUN')).toEqual([]);
  });

  it('exposes the ports that its default command opens, with and without TLS', async () => {
    expect(execForm('CMD')).toEqual(['serve', '--all']);
    const tls = { SECURITY_CERT_FILENAME: 'c', SECURITY_KEY_FILENAME: 'k', SECURITY_ALLOW_PLAIN: 'true' };
    const exposed = instruction('EXPOSE').text.split(' ').map(Number);
    expect(new Set(exposed)).toEqual(new Set(openPorts(await deployedConfig(tls, { all: true }))));
  });

  it.each([
    '.git/config',
    '.env',
    '.npmrc',
    'data/x',
    'dist/x',
    'node_modules/x',
    'key.pem',
    'src/a/b.test.ts',
  ])('keeps %s out of the build context', (path) => {
    expect(isIgnored(readFileSync(join(project, '.dockerignore'), 'utf8'), path)).toBe(true);
  });
});
