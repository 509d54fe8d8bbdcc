// A secured release, used as docs/kubernetes.md says.
import { get } from 'node:https';
import { describe, expect, it } from 'vitest';
import { codeOf } from '../../manual/blocks.ts';
import type { Endpoint } from '../../support/uniform-clients/client.ts';
import { checkKedaExample } from '../../support/kubernetes/keda.ts';
import { checkTopologyExample } from '../../support/kubernetes/topology-operator.ts';
import { produceInside } from './support/inside.ts';
import { expectEveryProtocol } from './support/ledger.ts';
import { Namespace } from './support/namespace.ts';
import { Release, SMALL, WITH_NATS } from './support/release.ts';
import { CHART, eventually, imageValues, nodeAddress, TARGET } from './support/target.ts';

const SECRETS = ['admin', 'metrics', 'nats', 'ca', 'tls'].map((part) => `polymq-${part}`);

function statusOf(endpoint: Endpoint, path: string, auth?: string): Promise<number | undefined> {
  const { host, authority } = endpoint;
  return new Promise((resolve, reject) => {
    const options = {
      host,
      port: endpoint.port('api'),
      path,
      auth,
      ca: authority,
      servername: 'localhost',
      agent: false,
    };
    get(options, (response) => resolve(response.resume().statusCode)).on('error', reject);
  });
}

describe('a cluster with the default values', () => {
  const namespace = new Namespace();
  const release = new Release(namespace);
  const secrets = () => Promise.all(SECRETS.map((name) => namespace.secret(name)));

  it('has TLS and a login on every protocol, for its metrics and for NATS', async () => {
    await release.deploy({
      ...WITH_NATS,
      listeners: { amqpManagement: { enabled: true } },
    });
    expect(await release.test()).toContain('Succeeded');
    await eventually('a healthy cluster', () => release.polymq('cluster', 'status', '--check'));
    const endpoint = await release.securedEndpoint();
    await expectEveryProtocol('secured', endpoint);

    const { username, password } = await namespace.secret('polymq-metrics');
    expect(await statusOf(endpoint, '/api/v1/queues')).toBe(401);
    expect(await statusOf(endpoint, '/metrics')).toBe(401);
    expect(await statusOf(endpoint, '/metrics', `${username}:${password}`)).toBe(200);
    const greeting = `require('net').connect(4222, 'polymq-nats').once('data', (text) => { console.log(String(text)); process.exit() })`;
    expect(await namespace.kubectl(['exec', 'service/polymq', '--', 'node', '--eval', greeting])).toMatch(
      /"auth_required":true.*"tls_required":true/,
    );
    expect(await release.follow('users add shop')).toContain('shop');
  });

  it("answers the calls of KEDA's scalers and of RabbitMQ's topology operator", async () => {
    const broker = await release.securedEndpoint();
    await checkKedaExample({ broker, nodes: await release.podEndpoints(broker), promtool: 'promtool' });
    await checkTopologyExample(broker);
  });

  it('keeps its Secrets and its pods in an upgrade', async () => {
    const before = [await secrets(), await release.pods(), await release.pods('polymq-nats')];
    await release.change({});
    expect([await secrets(), await release.pods(), await release.pods('polymq-nats')]).toEqual(before);
  });

  it('serves Kafka inside and outside, with a certificate for the new host from the same authority', async () => {
    const before = await secrets();
    const host = await nodeAddress();
    await release.change({ expose: { kafka: { type: 'NodePort', host, nodePorts: { kafka: 30_081 } } } });
    const after = await secrets();
    expect(after.slice(0, -1)).toEqual(before.slice(0, -1));

    const { authority, login } = await release.securedEndpoint();
    const options = {
      ssl: { ca: authority },
      sasl: { mechanism: 'plain', username: 'admin', password: login!.token },
    };
    for (const broker of [
      { host: release.host, port: 9093 },
      { host, port: 30_081 },
    ]) {
      const brokers = [`${broker.host}:${broker.port}`];
      expect(await produceInside(namespace, { ...options, brokers }, 'orders', 'hello')).toMatchObject([
        broker,
      ]);
      await expect(
        produceInside(namespace, { ssl: options.ssl, brokers, retry: { retries: 0 } }, 'orders', 'hello'),
      ).rejects.toThrow('KafkaJS');
    }
  });

  it('gives the pods of that upgrade the rule that they never begin an empty cluster', async () => {
    const printed = await namespace.kubectl([
      'exec',
      'service/polymq',
      '--',
      'printenv',
      'NATS_REQUIRE_EXISTING',
    ]);
    expect(printed.trim()).toBe('true');
  });

  it('does not replace an authority whose Secret is missing', async () => {
    const authority = await namespace.get('secret/polymq-ca');
    await namespace.kubectl(['delete', 'secret/polymq-ca']);
    await expect(release.change({})).rejects.toThrow('The Secret polymq-ca with the authority');
    await namespace.kubectl(
      ['create', '--filename=-'],
      JSON.stringify({ ...authority, metadata: { ...authority.metadata, resourceVersion: '' } }),
    );
  });

  it('opens its messages again after an uninstall', async () => {
    await release.polymq('send', 'kept', 'hello');
    await namespace.helm(['uninstall', 'polymq', '--wait']);
    await release.change({});
    expect(await release.polymq('receive', 'kept')).toContain('hello');
  });

  it("leaves nothing after an uninstall and the manual's command", async () => {
    await namespace.helm(['uninstall', 'polymq', '--wait']);
    await release.follow('## Uninstall');
    const left = await namespace.kubectl([
      'get',
      'secrets,configmaps,persistentvolumeclaims,jobs',
      '--output=name',
    ]);
    expect(left).not.toContain('polymq');
  });
});

describe('a secured node from a tool that only renders the chart', () => {
  const namespace = new Namespace();
  const release = new Release(namespace);
  const [USERS = ''] = codeOf('docs/kubernetes.md', '${ADMIN_PASSWORD}');
  const render = (secure: object, ...flags: string[]): Promise<string> => {
    const values = {
      image: imageValues(TARGET.image),
      resources: SMALL,
      existingConfigSecret: 'polymq-config',
      secure,
    };
    return namespace.helm(
      ['template', 'polymq', CHART, '--values=-', '--skip-tests', ...flags],
      JSON.stringify(values),
    );
  };

  it('uses the supplied Secrets, and is the same each time', async () => {
    await namespace.putSecret('polymq-config', { 'polymq.yaml': USERS });
    await namespace.apply(await render({}, '--show-only=templates/secrets.yaml'));
    const manifests = await render({ generateSecrets: false });
    expect(await render({ generateSecrets: false })).toBe(manifests);
    await namespace.apply(manifests);
    await release.rolledOut();
    await expectEveryProtocol('rendered', await release.securedEndpoint());
  });

  it('takes a changed Secret of users without a restart, and says what needs one', async () => {
    const endpoint = await release.securedEndpoint();
    const pods = await release.pods();
    const status = () => statusOf(endpoint, '/api/v1/queues', 'added:a-long-enough-password');
    expect(await status()).toBe(401);
    const added = '    - { name: added, password: a-long-enough-password, read: [orders] }';
    await namespace.putSecret('polymq-config', {
      'polymq.yaml': `${USERS.trimEnd()}\n${added}\nlog: { level: debug }\n`,
    });
    await eventually('the new user', async () => (await status()) === 200);
    expect(await namespace.kubectl(['logs', 'polymq-0'])).toMatch(/restart.*log\.level|log\.level.*restart/i);
    expect(await release.pods()).toEqual(pods);
  });
});
