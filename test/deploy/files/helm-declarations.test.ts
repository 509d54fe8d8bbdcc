import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { readConfig } from '../../../src/app/read-config.ts';
import { readNodeConfiguration } from '../../../src/app/serving/declarations.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { silentLog } from '../../../src/base/log.ts';
import { chartRenderer, helm, OPEN } from '../../support/deploy-files/chart.ts';

const { render, folder } = chartRenderer();

const configOf = (level: string, queues: readonly string[]) => ({
  log: { level },
  ...(queues.length > 0 && {
    connectors: {
      aws: { queues },
      kafka: { topics: [{ name: 'a', configs: { 'retention.ms': 86_400_000 } }] },
    },
    'connectors.amqp': { queues },
    'connectorsmqtt.sessions': queues.map((name) => ({ name })),
    routes: queues.map((name) => ({ from: `sqs.${name}`, to: 'kafka.a' })),
  }),
});

/** The name and the digest of each file, as the broker remembers them. */
async function versionsOf({ file, files }: { file: string; files: readonly string[] }): Promise<string[]> {
  const { config, sources } = await readConfig({
    flags: new Map(),
    environment: { POLYMQ_CONFIG: file },
    files,
    all: true,
  });
  const { versions } = await readNodeConfiguration({
    config,
    declarationSources: sources,
    clock: new SystemClock(),
    log: silentLog,
  });
  return versions.filter(({ digest }) => digest !== '').map(({ name, digest }) => `${name} ${digest}`);
}

describe.skipIf(helm === undefined)("the chart's declarations", () => {
  it.each([
    ['a map, on a secured node', {}, (config: object) => config],
    ['text, on an open node', OPEN, (config: object) => stringify(config)],
    ['text, in an open cluster', { ...OPEN, mode: 'cluster' }, (config: object) => stringify(config)],
  ])('change without a new pod, unlike a setting: %s', async (_, values, written) => {
    const rendered = (level: string, ...queues: string[]) =>
      render({ ...values, config: written(configOf(level, queues)) });
    const [none, one, two] = [rendered('warn'), rendered('warn', 'a'), rendered('warn', 'a', 'b')];
    expect(JSON.stringify(one.pod)).toBe(JSON.stringify(none.pod));
    expect(JSON.stringify(two.pod)).toBe(JSON.stringify(none.pod));
    expect(rendered('debug', 'a').pod).not.toEqual(one.pod);
    // Kubernetes does not update a file that is mounted with `subPath`.
    expect(JSON.stringify(two.pod)).not.toContain('subPath');
    const queues = [{ name: 'a' }, { name: 'b' }];
    expect(await two.config()).toMatchObject({
      log: { level: 'warn' },
      connectors: { aws: { queues }, amqp: { queues }, mqtt: { sessions: queues } },
      routes: [{ from: 'sqs.a' }, { from: 'sqs.b' }],
    });
  });

  it('need no new pod when they are the first entry of `config`, or come from an anchor', async () => {
    const anchored = render({
      ...OPEN,
      config: 'x-names: &names [a]\nconnectors: { aws: { queues: *names } }',
    });
    expect(anchored.pod).toEqual(render(OPEN).pod);
    expect((await anchored.config()).connectors.aws.queues).toMatchObject([{ name: 'a' }]);
  });

  it('are the same file for the broker as when the previous chart mounted `config` whole', async () => {
    const config = configOf('warn', ['a']);
    const file = join(folder, 'polymq.yaml');
    writeFileSync(file, stringify(config));
    const before = await versionsOf({ file, files: [] });
    expect(before).toEqual([expect.stringMatching(/^polymq\.yaml /)]);
    expect(await versionsOf(render({ ...OPEN, config }).files())).toEqual(before);
  });

  it.each(['007', '1.10', 'no', '12345678901234567891', '1e3'])(
    'keep the unquoted text %s as it is written',
    async (text) => {
      const config = `connectors:\n  aws:\n    queues:\n      - { name: a, tags: { code: ${text} } }\n`;
      const { connectors } = await render({ ...OPEN, config }).config();
      expect(connectors.aws.queues).toMatchObject([{ tags: { code: text } }]);
    },
  );

  it('stay in the arguments when podOverrides replaces those', () => {
    const podOverrides = { spec: { containers: [{ name: 'polymq', args: ['serve', '--log-level=warn'] }] } };
    expect(render({ ...OPEN, podOverrides }).container.args).toEqual([
      'serve',
      '--log-level=warn',
      '--config=/etc/polymq/declarations/polymq.yaml',
    ]);
  });
});
