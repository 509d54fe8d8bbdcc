// The manual's steps for a secured broker. No container engine runs: the test makes the mounts and starts the commands itself.
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { codeOf } from '../../manual/blocks.ts';
import { parseStages } from '../../support/deploy-files/dockerfile.ts';
import { RULES_FILE } from '../../support/deploy-files/monitoring.ts';
import {
  hasMachines,
  printedClientsCommand,
  PROJECT,
  TwoMachines,
  USER,
} from '../../support/deploy-files/two-machines.ts';
import { program } from '../../support/harness/foreign.ts';

const SECURE = 'secure etc --host mq.example.com';
const DECLARED = {
  CONNECTORS_KAFKA_SCHEMA_REGISTRY_PORT: '8081',
  CONNECTORS_AMQP10_PORT: '5680',
  CONNECTORS_AWS_QUEUES: '[{"name":"printed"}]',
  CONNECTORS_AWS_TOPICS: '[{"name":"printed","subscriptions":[{"queue":"printed"}]}]',
};
const helm = program('helm', 'version');
const hasTools = ['setpriv', 'curl', 'jq', 'prometheus'].every((name) => program(name, '') !== undefined);
const read = (path: string): string => readFileSync(join(PROJECT, path), 'utf8');
const pairs = (text: string, pattern: RegExp): Record<string, string> =>
  Object.fromEntries([...text.matchAll(pattern)].map(([, name = '', value = '']) => [name, value]));

/** The selected blocks, with each command on one line and without `sudo`. */
function commandsOf(page: string, selector: string): string[] {
  return codeOf(page, selector).map((code) =>
    code
      .replaceAll('\\\n', '')
      .replaceAll(/(?<=^|\| )sudo /gm, '')
      .trim(),
  );
}
const [MAKE_TOKEN] = commandsOf('docs/monitoring.md', 'users add prometheus');
const [PROMETHEUS_CONFIG = ''] = codeOf('docs/monitoring.md', 'credentials_file');

async function expectScrape(machines: TwoMachines, config: object): Promise<void> {
  writeFileSync(
    machines.path('prometheus.yml'),
    JSON.stringify({ ...config, global: { scrape_interval: '3s' } }),
  );
  const flags = '--config.file=prometheus.yml --storage.tsdb.path=tsdb --web.listen-address=127.0.0.1:9090';
  await machines.start('client', `cp "${RULES_FILE}" .; exec prometheus ${flags}`, 'Server is ready');
  const query =
    'curl -fsS 127.0.0.1:9090/api/v1/{targets,query?query=polymq_certificate_expiry_timestamp_seconds}';
  await expect
    .poll(() => machines.shell('client', query), { timeout: 120_000, interval: 1000 })
    .toContain('"certificate":"server"');
}

describe.skipIf(!hasMachines || !hasTools)('the output of polymq secure', { timeout: 400_000 }, () => {
  it("works with the image's user, command and health check, for clients and Prometheus on another machine", async () => {
    const machines = new TwoMachines();
    const [install = '', run = ''] = commandsOf('deploy/README.md', '### In Docker')[0]!.split('\n');
    await machines.shell('client', `polymq ${SECURE}\n${machines.relocate(install)}\nmv etc moved`);
    const image = Object.fromEntries(
      parseStages(read('Dockerfile'))[1]!.map(({ name, text }) => [name, text]),
    );
    const words = (name: string): string =>
      (JSON.parse(image[name]!.replace(/^CMD /, '')) as string[]).join(' ');
    expect(image['USER']).toBe(`${USER}:${USER}`);
    machines.addVolume(image['VOLUME']!);
    const [, from = '', to = ''] = /-v (\S+):(\S+):ro/.exec(run)!;
    const variables = { ...pairs(`${image['ENV']} ${run}`, /(\w+)=(\S+)/g), ...DECLARED };
    const command = `${words('ENTRYPOINT')} ${words('CMD')}`;
    await expect(
      machines.shell('server', machines.asUser(command, variables, { [to]: 'moved' })),
    ).rejects.toThrow(`Polymq runs as user ${USER}`);

    const { pid } = await machines.start('server', machines.asUser(command, variables, { [to]: from }));
    const health = words('HEALTHCHECK').replace('/proc/1/', `/proc/${pid}/`);
    expect(await machines.shell('server', machines.asUser(health, variables, { [to]: from }))).toContain(
      'answered 200',
    );
    await machines.shell(
      'client',
      `. moved/admin.env; cp moved/ca.pem .; polymq users add shop --admin > printed; ${MAKE_TOKEN}`,
    );
    await machines.shell('client', printedClientsCommand('printed', 'ca.pem'));
    await expectScrape(machines, parse(PROMETHEUS_CONFIG));
  });

  it("works with the systemd unit's command and variables", async () => {
    const machines = new TwoMachines();
    const steps = commandsOf('deploy/README.md', '### With systemd')[0]!
      .replace('-o polymq', `-o ${USER}`)
      .replace(/^systemctl .*/m, '');
    const example = 'install -D -m 600 /opt/polymq/deploy/systemd/polymq.env /etc/polymq/polymq.env';
    await machines.shell(
      'server',
      machines.relocate(`polymq ${SECURE}\n${example}\n${steps}\nrm etc/server.*`),
    );
    const unit = pairs(read('deploy/systemd/polymq.service'), /^(\w+)=(.*)$/gm);
    const variables = pairs(
      `${unit['Environment']}\n${readFileSync(machines.path(unit['EnvironmentFile']!.slice(1)), 'utf8')}`,
      /^(\w+)=(.*)$/gm,
    );
    machines.addVolume(`/var/lib/${unit['StateDirectory']}`);
    await machines.start('server', machines.asUser(unit['ExecStart']!, variables, { etc: 'etc' }));
    expect(await machines.shell('client', '. etc/admin.env; polymq users add shop')).toContain(
      'mq.example.com:9093',
    );
  });

  it.skipIf(helm === undefined)(
    'works in the rendered chart, with its probes and its ServiceMonitor',
    async () => {
      const machines = new TwoMachines();
      const [steps = '', storeToken = ''] = commandsOf(
        'docs/reference/helm-chart.md',
        '### Use the files of `polymq secure`',
      );
      const [secure, storeFiles = '', install = ''] = steps.split('\n');
      const asFolder = (kubectl: string): string =>
        Object.entries(pairs(kubectl, /--from-file=(\S+)=(\S+)/g))
          .map(([key, file]) => `install -D -m 644 ${file} secrets/${kubectl.split(' ')[4]}/${key}`)
          .join('\n');
      await machines.shell('client', `${secure}\n${asFolder(storeFiles)}`);
      const rendered = execFileSync(
        helm!,
        ['template', '--namespace=default', ...install.split(/ +/).slice(2)],
        { cwd: PROJECT, encoding: 'utf8' },
      );
      const specs = Object.fromEntries(
        parseAllDocuments(rendered).map((one) => [one.get('kind'), one.toJS().spec]),
      );
      const { containers, volumes, securityContext } = specs.StatefulSet.template.spec;
      const [container] = containers;
      expect(securityContext.runAsUser).toBe(USER);
      const named = (name: string) => (one: { name: string }) => one.name === name;
      const mounts: Record<string, string> = {};
      for (const { name, mountPath } of container.volumeMounts)
        if (name === 'data') machines.addVolume(mountPath);
        else mounts[mountPath] = join('secrets', volumes.find(named(name)).secret.secretName);
      const variables = Object.fromEntries<string>(container.env.map(Object.values));
      const broker = await machines.start(
        'server',
        machines.asUser(['polymq', ...container.args].join(' '), variables, mounts),
      );
      expect(broker.output.filter((line) => line.includes('"warn"') && line.includes('certificate'))).toEqual(
        [],
      );

      const addressOf = (port: string): string =>
        [machines.serverAddress, container.ports.find(named(port)).containerPort].join(':');
      for (const kind of ['startup', 'liveness', 'readiness']) {
        const { scheme, port, path } = container[`${kind}Probe`].httpGet as Record<
          'scheme' | 'port' | 'path',
          string
        >;
        // The kubelet does not verify the certificate.
        await machines.shell('client', `curl -fsS --insecure ${scheme}://${addressOf(port)}${path}`);
      }
      await machines.shell('client', `. etc/admin.env\n${MAKE_TOKEN}\n${asFolder(storeToken)}`);
      const [{ scheme, port, path, tlsConfig, authorization }] = specs.ServiceMonitor.endpoints;
      const fileOf = ({ name, key }: Record<'name' | 'key', string>): string => join('secrets', name, key);
      const job = {
        job_name: 'polymq',
        scheme,
        metrics_path: path,
        tls_config: { server_name: tlsConfig.serverName, ca_file: fileOf(tlsConfig.ca.secret) },
        authorization: { credentials_file: fileOf(authorization.credentials) },
        static_configs: [{ targets: [addressOf(port)] }],
      };
      await expectScrape(machines, { scrape_configs: [job] });
    },
  );

  it("without the authority's key gives addresses for another machine, also when asked at localhost", async () => {
    const machines = new TwoMachines();
    await machines.start(
      'server',
      `polymq ${SECURE}; rm etc/ca.key; exec polymq serve --config etc/polymq.yaml`,
    );
    await machines.shell(
      'server',
      '. etc/admin.env; polymq users add shop --admin; polymq users rotate shop > printed',
    );
    await machines.shell('client', printedClientsCommand('printed', 'etc/ca.pem'));
  });
});
