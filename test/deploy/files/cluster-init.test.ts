import { spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { cpSync, existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { runProgram } from '../../../src/app/cli/program.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { natsIsAtLeast } from '../../support/cluster/nats-server.ts';
import { deployedConfig } from '../../support/deploy-files/deployed-settings.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { natsServer, program } from '../../support/harness/foreign.ts';

const HOSTS = ['mq-1.example.com', '192.0.2.2', '2001:db8::3'] as const;
const deploy = join(import.meta.dirname, '../../../deploy');
const scratch = temporaryFolder();
const folder = join(scratch.path, 'cluster');
const first = join(folder, HOSTS[0]);
const read = (...path: string[]): string => readFileSync(join(...path), 'utf8');

async function polymq(...args: string[]): Promise<{ code: number; output: string }> {
  let output = '';
  const code = await runProgram(args, {
    environment: {},
    out: (text) => (output += text),
    error: (text) => (output += text),
    input: () => Readable.from([]),
    clock: new SystemClock(),
  });
  return { code, output };
}

const init = (path: string, hosts: string, ...more: string[]) =>
  polymq('cluster', 'init', path, '--hosts', hosts, ...more);

function contentsOf(path: string): Record<string, string> {
  const names = readdirSync(path, { recursive: true, encoding: 'utf8' });
  return Object.fromEntries(
    names.map((name) => [name, statSync(join(path, name)).isFile() ? read(path, name) : '']),
  );
}

function copyOfCluster(name: string): string {
  cpSync(folder, join(scratch.path, name), { recursive: true });
  return join(scratch.path, name);
}

let printed: string;
beforeAll(async () => {
  const { code, output } = await init(folder, 'MQ-1.example.com, 192.0.2.2,2001:DB8:0::3');
  expect(code, output).toBe(0);
  printed = output;
});
afterAll(() => scratch.remove());

describe('polymq cluster init', () => {
  it('lets others read only certificates and units', () => {
    const readable = Object.keys(contentsOf(folder)).filter(
      (name) => (statSync(join(folder, name)).mode & 0o077) !== 0,
    );
    expect(readable.filter((name) => !/\.(pem|service)$/.test(name))).toEqual([]);
  });

  it("gives a host none of the operator's secrets, no other host's key, and no path of this machine", () => {
    const text = Object.values(contentsOf(first)).join('\n');
    const secrets = [
      JSON.parse(read(folder, 'secrets.json')).authority.key,
      read(folder, 'nats-system.nk').trim(),
      /password (\w+)/.exec(read(folder, 'admin.env'))![1],
      read(folder, HOSTS[1], 'server.key'),
    ];
    for (const secret of secrets) expect(text + printed).not.toContain(secret);
    expect(text).not.toContain(basename(scratch.path));
  });

  it('writes the settings of polymq secure, and those of a node that prefers its own NATS server', async () => {
    await polymq('secure', join(scratch.path, 'single'));
    const single = parse(
      read(scratch.path, 'single/polymq.yaml').replaceAll(/^ +(\w+Filename|verifier):.*\n/gm, ''),
    );
    const node = parse(read(folder, HOSTS[2], 'polymq.yaml'));
    expect(node).toMatchObject(single);
    expect(node).toMatchObject({
      host: '::',
      connectors: { kafka: { advertisedHost: HOSTS[2] }, amqp: { spreadVhosts: '*' } },
      nats: {
        url: 'tls://[2001:db8::3]:4222,tls://mq-1.example.com:4222,tls://192.0.2.2:4222',
        inOrder: true,
        partitions: 7,
      },
    });
  });

  it.skipIf(!natsIsAtLeast(12)).each(HOSTS)(
    'writes a configuration for %s that nats-server accepts',
    (host) => {
      const options = { cwd: join(folder, host), encoding: 'utf8' } as const;
      const { status, stderr } = spawnSync(natsServer()!, ['-t', '--config', 'nats.conf'], options);
      expect(status, stderr).toBe(0);
    },
  );

  it.each([
    ['a,b', 'at least 3'],
    [Array.from({ length: 16 }, (_, index) => `h${index}`).join(), 'at most 15'],
    ['a,b,A', 'a is listed twice'],
    ['a,b,0.0.0.0', 'Instead of 0.0.0.0'],
    ['a,b,localhost', 'cannot reach localhost'],
    ...['', '..', '../c', 'c:4222', 'tls://c', '*.c', '-c', 'c"', '10.0.0.256', 'fe80::1%eth0'].map(
      (host) => [`a,b,${host}`, `'${host}' is not a host name`],
    ),
    ...['10', '63MiB', '1025TiB', 'much'].map((size) => [`a,b,c --storage ${size}`, 'Give a size']),
  ])('refuses --hosts %s', async (words, reason) => {
    const path = join(scratch.path, 'refused');
    const [hosts = '', ...more] = words.split(' ');
    expect(await init(path, hosts, ...more)).toEqual({ code: 2, output: expect.stringContaining(reason) });
    expect(existsSync(path)).toBe(false);
  });

  it.each([
    ['cluster', 'a,b,c', 'already holds a cluster'],
    ['.', 'a,b,c', 'is not empty'],
    ['cluster/ca.pem', 'a,b,c', 'already exists'],
    ['cluster/ca.pem/below', 'a,b,c', 'not a directory'],
    ['half/written', 'a,b,ca.pem', 'ca.pem already exists'],
    ['missing', 'a,b,c --add', 'secrets.json cannot be read'],
    ['cluster', 'a,b,c --add', 'must list all hosts'],
    ['cluster', `${HOSTS.join()} --add`, 'every host already has a folder'],
  ])('changes nothing in %s with --hosts %s', async (path, words, reason) => {
    const before = contentsOf(scratch.path);
    const [hosts = '', ...more] = words.split(' ');
    expect(await init(join(scratch.path, path), hosts, ...more)).toEqual({
      code: 1,
      output: expect.stringContaining(reason),
    });
    expect(contentsOf(scratch.path)).toEqual(before);
  });

  it('adds a host with a certificate of the same authority, for that host alone', async () => {
    const copy = copyOfCluster('grown');
    expect(await init(copy, `${HOSTS.join()},mq-4`, '--add')).toMatchObject({ code: 0 });
    expect(contentsOf(copy)).toMatchObject(contentsOf(folder));
    const certificate = new X509Certificate(read(copy, 'mq-4/server.pem'));
    expect(certificate.verify(new X509Certificate(read(folder, 'ca.pem')).publicKey)).toBe(true);
    expect(certificate.checkHost('mq-4')).toBe('mq-4');
    expect(certificate.checkHost(HOSTS[0])).toBeUndefined();
  });

  it("spreads AMQP's queues on an added host only if the cluster was set up with that", async () => {
    const copy = copyOfCluster('spread');
    await init(copy, `${HOSTS.join()},mq-4`, '--add');
    const file = join(copy, 'secrets.json');
    writeFileSync(file, JSON.stringify({ ...JSON.parse(read(file)), settings: undefined }));
    await init(copy, `${HOSTS.join()},mq-4,mq-5`, '--add');
    const spreadOn = (host: string) => parse(read(copy, host, 'polymq.yaml')).connectors.amqp.spreadVhosts;
    expect(['mq-4', 'mq-5'].map(spreadOn)).toEqual(['*', undefined]);
  });

  it("gives an added host the cluster's partitions, and says when they are too few", async () => {
    const copy = copyOfCluster('partitions');
    expect((await init(copy, `${HOSTS.join()},mq-4,mq-5,mq-6`, '--add')).output).not.toContain('too few');
    const seven = `${HOSTS.join()},mq-4,mq-5,mq-6,mq-7`;
    expect((await init(copy, seven, '--add')).output).toContain('Set `partitions: 15`');
    const file = join(copy, 'secrets.json');
    writeFileSync(file, JSON.stringify({ ...JSON.parse(read(file)), partitions: undefined }));
    expect((await init(copy, `${seven},mq-8`, '--add')).output).not.toContain('too few');
    const partitionsOn = (host: string) => parse(read(copy, host, 'polymq.yaml')).nats.partitions;
    expect(['mq-4', 'mq-8'].map(partitionsOn)).toEqual([7, undefined]);
  });

  it("writes a host's folder that works wherever it is mounted", async () => {
    const moved = join(copyOfCluster('moved'), HOSTS[0]);
    const { security, nats } = await deployedConfig({}, { file: join(moved, 'polymq.yaml') });
    expect([security.certFilename, security.keyFilename, nats.caFilename]).toEqual(
      ['server.pem', 'server.key', 'ca.pem'].map((name) => `${moved}/${name}`),
    );
  });

  it('lets a host that is added while the authority is replaced trust both', async () => {
    const copy = copyOfCluster('replaced');
    await polymq('secure', copy, '--new-authority');
    await init(copy, `${HOSTS.join()},mq-4`, '--add');
    for (const host of [HOSTS[0], 'mq-4'])
      expect(read(copy, host, 'ca.pem')).toBe(
        [JSON.parse(read(copy, 'secrets.json')).authority.certificate, read(folder, 'ca.pem')].join(''),
      );
  });

  it('reports damaged secrets without quoting them', async () => {
    const copy = copyOfCluster('damaged');
    const file = join(copy, 'secrets.json');
    writeFileSync(file, read(file).replace('BEGIN PRIVATE', 'BEGIN'));
    expect(await init(copy, `${HOSTS.join()},mq-4`, '--add')).toEqual({
      code: 1,
      output: `polymq: Nothing was written: ${file} is damaged. Restore it from a copy.\n`,
    });
  });
});

describe.each(['polymq@.service', 'polymq-nats@.service'])('the unit %s', (name) => {
  it("runs a printed command, with the user and restrictions of a single node's unit", () => {
    const unit = read(first, name);
    expect(printed).toContain(`  ${/^ExecStart=\S+ (.*)/m.exec(unit)![1]}\n`);
    const shared = read(deploy, 'systemd/polymq.service').match(
      /^(?!Description|State|Environment|ExecStart|Syslog|RestartPrevent|ProtectHome)\w+=.*/gm,
    )!;
    expect(unit.split('\n')).toEqual(expect.arrayContaining(shared));
  });

  it.skipIf(program('systemd-analyze') === undefined)(
    'passes systemd-analyze verify without a warning',
    () => {
      const args = ['verify', '--man=no', join(first, name.replace('@', '@srv-polymq'))];
      const { stdout, stderr, status } = spawnSync('systemd-analyze', args, { encoding: 'utf8' });
      expect({ stdout, stderr, status }).toEqual({ stdout: '', stderr: '', status: 0 });
    },
  );
});

describe('the NATS settings of cluster init', () => {
  /** What differs between any two installations. A setting that is not listed here must be the same everywhere. */
  const OWN =
    /\b(server_name|name|listen|port|(client_)?advertise|routes|store_dir|tls|users|authorization)\b/;

  /** Each line with the blocks that it is in. */
  function settingsOf(config: string): readonly string[] {
    const blocks: string[] = [];
    const settings: string[] = [];
    for (const line of config.split('\n').map((one) => one.replace(/#.*/, '').trim())) {
      if (/[[{]$/.test(line)) blocks.push(line);
      else if (/^[\]}]$/.test(line)) blocks.pop();
      else if (line !== '') settings.push([...blocks, line].join(' '));
    }
    expect(settings).toEqual(
      expect.arrayContaining(['ping_interval: "2s"', 'jetstream { sync_interval: always']),
    );
    return settings.filter((setting) => !OWN.test(setting)).sort();
  }

  it('are those of the manual', () => {
    const guide = /```conf\n(.*?)```/s.exec(read(deploy, '../docs/reference/own-nats.md'))![1]!;
    const written = settingsOf(read(first, 'nats.conf')).filter((line) => !line.startsWith('system_account'));
    expect(settingsOf(guide.replaceAll('"$SYS"', 'SYS'))).toEqual(written);
  });

  it('are those of the compose file, whose existing data rules out an account and a fixed size', () => {
    const wanted = settingsOf(read(first, 'nats.conf')).filter(
      (line) => !/account|max_file_store/.test(line),
    );
    expect(settingsOf(read(deploy, 'compose/nats.conf'))).toEqual([...wanted, 'http_port: 8222'].sort());
  });
});
