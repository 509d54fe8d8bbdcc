import { spawnSync } from 'node:child_process';
import { pbkdf2Sync, randomBytes } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { REPOSITORY, workFolder } from '../harness/paths.ts';
import { freePort, listening, SERVER_CORE } from '../harness/process.ts';
import { recordVersion } from '../harness/versions.ts';
import { certificateFiles } from './certificate.ts';
import { launch, type Contender, type Server, type User } from './server.ts';

/** Debian's, or else the one that `npm run test:setup` installs. */
const PROGRAM = ['/usr/sbin/mosquitto', join(REPOSITORY, '.cache/mosquitto/sbin/mosquitto')].find(existsSync);
/** What `mosquitto_passwd` uses. */
const HASH = { iterations: 101, saltBytes: 12, bytes: 64 };

/** Mosquitto keeps everything in memory, and has Polymq's limits for a subscriber. */
export const mosquitto: Contender = {
  name: 'mosquitto',
  warmUpSeconds: 1,
  absent: () =>
    PROGRAM === undefined ? "install Debian's package mosquitto, or run `npm run test:setup`" : undefined,
  start: () => start('mqtt', workFolder('mosquitto'), ['allow_anonymous true']),
};

/** The same with TLS, and one user who has rights to the topics below `root`. */
export function securedMosquitto({ name, password }: User, root: string): Contender {
  const startSecured = (): Promise<Server> => {
    const { certificate, key } = certificateFiles();
    const cwd = workFolder('mosquitto');
    writeFileSync(join(cwd, 'passwords'), `${name}:${hashPassword(password)}\n`, { mode: 0o600 });
    writeFileSync(join(cwd, 'rights'), `user ${name}\ntopic readwrite ${root}/#\n`, { mode: 0o600 });
    return start('mqtts', cwd, [
      `certfile ${certificate}`,
      `keyfile ${key}`,
      'password_file passwords',
      'acl_file rights',
      // Started by root, it would change to a user who cannot read these files.
      `user ${userInfo().username}`,
    ]);
  };
  return { ...mosquitto, start: startSecured };
}

function hashPassword(password: string): string {
  const salt = randomBytes(HASH.saltBytes);
  const hash = pbkdf2Sync(password, salt, HASH.iterations, HASH.bytes, 'sha512');
  return `$7$${String(HASH.iterations)}$${salt.toString('base64')}$${hash.toString('base64')}`;
}

async function start(listener: string, cwd: string, access: readonly string[]): Promise<Server> {
  const command = PROGRAM ?? '';
  recordVersion('Mosquitto', /version (\S+)/.exec(String(spawnSync(command, ['-h']).stdout))?.[1] ?? '');
  const port = await freePort();
  const settings = [
    `listener ${port} 127.0.0.1`,
    ...access,
    'connection_messages false',
    'max_inflight_messages 200',
    'max_queued_messages 100000',
  ];
  writeFileSync(join(cwd, 'mosquitto.conf'), `${settings.join('\n')}\n`);
  return launch({
    name: 'mosquitto',
    command,
    args: ['-c', 'mosquitto.conf'],
    core: SERVER_CORE,
    cwd,
    ready: (child) => listening(port, child).then(() => ({ [listener]: port })),
  });
}
