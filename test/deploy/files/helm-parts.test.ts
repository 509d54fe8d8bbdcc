// What the chart adds to the broker. test/deploy/kubernetes runs all of it on a real Kubernetes.
import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { SECURED_SETTINGS } from '../../../src/app/cli/security/secured-setup.ts';
import { valueAt } from '../../../src/app/serving/connectors.ts';
import { listenersOf } from '../../../src/connectors/kafka/network/listeners.ts';
import { chart, chartRenderer, environmentOf, helm, OPEN } from '../../support/deploy-files/chart.ts';
import { ascending, openPorts } from '../../support/deploy-files/deployed-settings.ts';
import { RULES_FILE } from '../../support/deploy-files/monitoring.ts';
import { natsServer, program } from '../../support/harness/foreign.ts';

const { run, render, folder } = chartRenderer(OPEN);
const NATS = 'shop-polymq-nats';
/** The chart's default. */
const SECURED = { secure: {} };
const KAFKA = { type: 'LoadBalancer', host: 'kafka.example.com' };
const promtool = program('promtool', '--version');
const DEFAULTS = parse(readFileSync(join(chart, 'values.yaml'), 'utf8'));

describe.skipIf(helm === undefined)('the Helm chart', () => {
  it.skipIf(natsServer() === undefined).each([{}, SECURED])(
    "gives NATS a configuration that it accepts, with the broker's password: %j",
    (values) => {
      const { manifests, find, env } = render({ mode: 'cluster', ...values });
      for (const [name, data] of Object.entries(find('Secret', NATS)?.data ?? {}))
        writeFileSync(join(folder, name), atob(data));
      const text = find('ConfigMap', NATS)!.data!['nats.conf']!;
      writeFileSync(join(folder, 'nats.conf'), text.replaceAll('/etc/nats-tls', folder));
      const own = environmentOf(find('StatefulSet', NATS)!.spec.template.spec.containers[0], manifests);
      execFileSync(natsServer()!, ['-t', '--config', join(folder, 'nats.conf')], {
        env: { ...process.env, ...own },
      });
      expect(own['NATS_PASSWORD']).toBe(`"${env['NATS_PASSWORD']}"`);
      expect(text.includes('tls {')).toBe(values === SECURED);
      expect([own['SERVER_BYTES'], own['ACCOUNT_BYTES']].map(Number)).toEqual([8 * 2 ** 30, 24 * 2 ** 30]);
    },
  );

  it('secures the broker as `polymq secure` does, beside the users of `config`', async () => {
    const config = {
      authentication: { users: [{ name: 'shop', password: 'long-secret', read: ['orders'] }] },
    };
    const rendered = render({
      config,
      secure: { hosts: ['192.0.2.1'] },
      expose: { kafka: KAFKA },
    });
    const settings = await rendered.config();
    for (const [key, value] of Object.entries(SECURED_SETTINGS))
      expect(valueAt(settings, key.split('.')), key).toBe(value);
    const password = atob(rendered.find('Secret', 'shop-polymq-admin')!.data!['password']!);
    expect(settings.authentication.users).toMatchObject([
      { name: 'admin', password },
      { name: 'prometheus' },
      { name: 'shop' },
    ]);

    const certificate = new X509Certificate(
      atob(rendered.find('Secret', 'shop-polymq-tls')!.data!['tls.crt']!),
    );
    for (const host of ['shop-polymq.default.svc', 'shop-polymq.default.svc.cluster.local', KAFKA.host])
      expect(certificate.checkHost(host)).toBe(host);
    for (const address of ['127.0.0.1', '192.0.2.1']) expect(certificate.checkIP(address)).toBe(address);
  });

  it.each([{}, { existingSecrets: ['mine'] }, { config: { log: { level: 'warn' } } }])(
    'is open to the network only with secure.enabled=false: %j',
    async (values) => {
      const settings = await render(values, { mine: {} }).config();
      expect(settings).toMatchObject({ host: '0.0.0.0', authentication: { enable: false } });
    },
  );

  const KEY = 'k'.repeat(32);
  it.each([
    [{ settings: { AUTHENTICATION_JWT_CONFIG_KEY: KEY } }, {}],
    [{ config: { authentication: { users: [{ name: 'shop', password: 'long-secret' }] } } }, {}],
    [{ config: `authentication.jwtConfig.key: ${KEY}` }, {}],
    [{ existingSecrets: ['mine'] }, { AUTHENTICATION_ENABLE: 'true', AUTHENTICATION_JWT_CONFIG_KEY: KEY }],
  ])('keeps the logins of %j with secure.enabled=false', async (values, mine) => {
    const { config } = render({ ...values, listeners: { aws: { enabled: false } } }, { mine });
    expect(await config()).toMatchObject({ host: '0.0.0.0', authentication: { enable: true } });
  });

  it('does not open a broker whose configuration file it cannot read', () => {
    expect(render({ existingConfigSecret: 'file' }).env).not.toHaveProperty('AUTHENTICATION_ENABLE');
  });

  it('gives the objects of two releases with long names different names that Kubernetes accepts', () => {
    const names = ['production', 'prod-eu'].flatMap((end) => {
      const values = {
        ...SECURED,
        mode: 'cluster',
        fullnameOverride: `${'long-'.repeat(8)}${end}`,
        expose: { kafka: KAFKA },
      };
      const { stdout } = run(['template', 'shop'], values);
      return [...new Set(stdout.match(/(?<=^ {2}name: )long-\S+/gm))];
    });
    expect(names.length).toBeGreaterThan(10);
    expect(new Set(names).size).toBe(names.length);
    expect(names.filter((name) => name.length > 63)).toEqual([]);
  });

  it('renders the same each time, unless it generates Secrets', () => {
    for (const secure of [OPEN.secure, { generateSecrets: false }]) {
      const output = (): string => run(['template', 'shop'], { mode: 'cluster', secure }).stdout;
      expect(output()).toContain('kind: Deployment');
      expect(output()).toBe(output());
    }
  });

  it.each([{}, { tls: { existingSecret: 'tls' } }, { tls: { existingSecret: 'tls', allowPlain: true } }])(
    'can expose each listener, on ports that the broker opens: %j',
    async (values) => {
      const names = Object.keys(DEFAULTS.listeners);
      const listeners = Object.fromEntries(
        names.map((name) => [name, name === 'api' ? {} : { enabled: true }]),
      );
      const expose = {
        ...Object.fromEntries(names.map((name) => [name, { type: 'NodePort' }])),
        kafka: KAFKA,
      };
      const { manifests, container, config } = render({ ...values, listeners, expose });
      const settings = await config();
      expect(ascending(container.ports.map(({ containerPort }) => containerPort))).toEqual(
        openPorts(settings),
      );

      const exposed = manifests.filter(
        ({ kind, spec }) => kind === 'Service' && /NodePort|LoadBalancer/.test(JSON.stringify(spec)),
      );
      const targets = exposed.flatMap(({ spec }) =>
        spec.ports!.map((port) => (port as { targetPort: string }).targetPort),
      );
      const reachable = container.ports
        .map(({ name }) => name)
        .filter((name) => !/^kafka(-tls)?$/.test(name));
      expect([exposed.length, targets.sort()]).toEqual([names.length, reachable.sort()]);
      const kafka = listenersOf(settings.connectors.kafka);
      expect(kafka[0]).toMatchObject({ advertisedHost: 'shop-polymq.default.svc', protocol: undefined });
      expect(kafka.at(-1)).toMatchObject({
        advertisedHost: KAFKA.host,
        advertisedPort: 9094,
        hasTls: 'tls' in values,
        protocol: undefined,
      });
    },
  );

  it('admits outsiders only to exposed ports, and clients not to the admin port', () => {
    const clients = [{ namespaceSelector: { matchLabels: { team: 'shop' } } }];
    const { find } = render({ networkPolicy: { enabled: true, clients }, expose: { kafka: KAFKA } });
    const ports = [1883, 4566, 50_000, 5300, 5672, 8083, 8085, 9090, 9092].map((port) => ({ port }));
    expect(find('NetworkPolicy')!.spec).toHaveProperty('ingress', [
      {
        ports: [{ port: 8080 }],
        from: [{ podSelector: { matchLabels: expect.anything() } }, { podSelector: {} }],
      },
      { ports, from: clients },
      { ports: [{ port: 9094 }] },
    ]);
  });

  it.skipIf(promtool === undefined)("has every alert, for this release's series alone", () => {
    const text = JSON.stringify(render({ prometheusRule: { enabled: true } }).find('PrometheusRule')!.spec);
    writeFileSync(join(folder, 'rules.yaml'), text);
    const count = readFileSync(RULES_FILE, 'utf8').match(/- alert:/g)!.length;
    expect(String(execFileSync(promtool!, ['check', 'rules', join(folder, 'rules.yaml')]))).toContain(
      `${count} rules found`,
    );
    const expressions = [...text.matchAll(/"expr":(".*?[^\\]")/g)]
      .map(([, json]) => JSON.parse(json!))
      .join('\n');
    const series = expressions.match(/\b(polymq_\w+|up)\b/g)!;
    expect(expressions.match(/\w\{namespace="default", job="shop-polymq"/g)).toHaveLength(series.length);
  });
});
