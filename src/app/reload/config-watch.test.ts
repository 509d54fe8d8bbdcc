import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../../test/support/harness/folder.ts';
import { mountSecret } from '../../../test/support/harness/mounted-secret.ts';
import { silentLog } from '../../base/log.ts';
import { readConfig } from '../read-config.ts';
import { SETTINGS } from '../settings.ts';
import { ConfigWatch } from './config-watch.ts';

type Files = Record<string, string | object>;

const ROOT = { name: 'root', password: 'root-secret', admin: true };
const ANN = { name: 'ann', password: 'ann-secret' };
const withUsers = (...users: object[]) => ({ authentication: { enable: true, users } });

async function watching(first: Files, imported: readonly string[] = []) {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  mountSecret(folder.path, first);
  const file = join(folder.path, 'polymq.yaml');
  const files = imported.map((name) => join(folder.path, name));
  const environment = { API_PORT: '1' };
  const imports = { files, environment, parameters: new Map() };
  const watch = await ConfigWatch.open({
    paths: [file, ...files],
    read: () => readConfig({ flags: new Map(), files: [file], environment, all: true, imports }),
  });
  const warnings: string[] = [];
  const log = { ...silentLog, warn: (...line: unknown[]) => void warnings.push(JSON.stringify(line)) };
  const check = (checkUsers = (): void => undefined): Promise<void> => watch.check(checkUsers, log);
  const update = (changes: Files, checkUsers?: () => void): Promise<void> => {
    mountSecret(folder.path, { ...first, ...changes });
    return check(checkUsers);
  };
  return { watch, file, warnings, check, update };
}

describe.skipIf(process.platform === 'win32')('the watch of a configuration', () => {
  it('takes the users, and names the other changes once, without values, until they are undone', async () => {
    const { watch, warnings, update, check } = await watching({ 'polymq.yaml': withUsers(ROOT) });
    const changed = { connectors: { kafka: { users: 'a=hunter2' } }, log: { level: 'debug' } };
    // The variable overrides the port.
    await update({ 'polymq.yaml': { ...withUsers(ROOT, ANN), ...changed, api: { port: 2 } } });
    await check();
    await update({ 'polymq.yaml': { ...withUsers(ANN), ...changed } });
    expect(watch.users).toEqual([ANN]);
    expect(watch.restartNeeded).toEqual(['log.level', 'connectors.kafka.users']);
    expect(warnings).toEqual([expect.stringMatching(/need a restart.*log.level, connectors.kafka.users/)]);
    expect(warnings.join()).not.toContain('hunter2');
    await update({});
    expect([watch.users, watch.restartNeeded]).toEqual([[ROOT], []]);
  });

  it.each([
    ['first', {}, withUsers(ROOT)],
    ['last', withUsers(ROOT), {}],
  ])('needs a restart for the %s user', async (_, before, after) => {
    const { watch, update } = await watching({ 'polymq.yaml': before });
    const { users } = watch;
    await update({ 'polymq.yaml': after });
    expect(watch.users).toBe(users);
    expect(watch.restartNeeded).toEqual(
      expect.arrayContaining(['authentication.enable', 'authentication.users']),
    );
  });

  it('changes nothing while the file is invalid or missing', async () => {
    const { watch, file, update, check } = await watching({ 'polymq.yaml': withUsers(ROOT) });
    await expect(update({ 'polymq.yaml': { ...withUsers(ANN), conectors: {} } })).rejects.toThrow(
      'conectors',
    );
    await expect(check()).rejects.toThrow('conectors');
    const refuse = (): void => {
      throw new Error('a wrong right');
    };
    await expect(update({ 'polymq.yaml': withUsers(ANN) }, refuse)).rejects.toThrow('a wrong right');
    rmSync(file);
    await expect(check()).rejects.toThrow('cannot be read');
    expect([watch.users, watch.restartNeeded]).toEqual([[ROOT], []]);
    await update({ 'polymq.yaml': withUsers(ANN) });
    expect(watch.users).toEqual([ANN]);
  });

  it.each([
    [
      'a.json',
      'connectors.amqp.definitionsFile',
      { amqp: { definitionsFile: '${POLYMQ_CONFIG_DIR}/a.json' } },
    ],
    ['b.json', 'connectors.amqp.definitionsFile', { amqp: { definitionsFile: '${POLYMQ_CONFIG_DIR}' } }],
    [
      'a.json',
      'connectors.kafka.subjects',
      { kafka: { subjects: [{ name: 'a', file: '${POLYMQ_CONFIG_DIR}/a.json' }] } },
    ],
  ])('has a new version when %s of %s changes', async (name, _key, connectors) => {
    const { watch, file, check } = await watching({ 'polymq.yaml': { connectors }, 'a.json': {} });
    await check();
    expect(watch.version).toBe(0);
    writeFileSync(join(dirname(file), name), '{"queues":[]}');
    await check();
    expect([watch.version, watch.restartNeeded]).toEqual([1, []]);
  });

  it('has a new version when an imported file changes', async () => {
    const template = (name: string) => ({
      Resources: { Queue: { Type: 'AWS::SQS::Queue', Properties: { QueueName: name } } },
    });
    const { watch, update } = await watching({ 'polymq.yaml': {}, 'stack.json': template('a') }, [
      'stack.json',
    ]);
    await update({ 'stack.json': template('b') });
    expect([watch.version > 0, watch.restartNeeded]).toEqual([true, []]);
  });

  it('never reads a pipe again', async () => {
    const { file, watch } = await watching({ 'polymq.yaml': {} });
    execFileSync('mkfifo', [`${file}.pipe`]);
    const piped = await ConfigWatch.open({ paths: [`${file}.pipe`], read: async () => watch.loaded });
    expect([watch.hasFiles, piped.hasFiles]).toEqual([true, false]);
  });

  it('knows what a change does for every setting that names a file', () => {
    const reloaded = /^(security\.|authorization\.filePath$|authentication\.jwtConfig\.filePath$)/;
    const readAtEachUse = /^(nats\.|authentication\.oidc\.tokenFilename$)/;
    const others = SETTINGS.map(({ key }) => key).filter(
      (key) => /(File|Filename|[pP]aths?)$/.test(key) && !reloaded.test(key) && !readAtEachUse.test(key),
    );
    // A new one needs `declared.pathsOf`, or another reload. The store and the scripts hold no settings.
    expect(others).toEqual([
      'store.path',
      'initScripts.path',
      'initScripts.optionalPaths',
      'connectors.amqp.definitionsFile',
    ]);
  });
});
