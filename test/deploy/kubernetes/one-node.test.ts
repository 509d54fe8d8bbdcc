// One release, whose values each test replaces.
import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execFileSync } from 'node:child_process';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Endpoint } from '../../support/uniform-clients/client.ts';
import { kafka } from '../../support/uniform-clients/kafka.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { produceInside } from './support/inside.ts';
import { expectEveryProtocol } from './support/ledger.ts';
import { Namespace } from './support/namespace.ts';
import { OPEN, Release } from './support/release.ts';
import { eventually, nodeAddress, PROJECT } from './support/target.ts';

const NODE_PORT = { type: 'NodePort' };

describe('one node', () => {
  const namespace = new Namespace();
  const release = new Release(namespace);

  async function expectKafkaOnBothSides(topic: string, outside: Endpoint): Promise<void> {
    const inside = { host: release.host, port: 9092 };
    const told = await produceInside(namespace, { brokers: [`${inside.host}:9092`] }, topic, 'from inside');
    expect(told).toMatchObject([inside]);
    const client = await eventually('Kafka from outside', () => kafka.connect(outside));
    onTestFinished(() => client.cut());
    await client.send(topic, [{ body: 'from outside' }]);
    const records = await (await client.consume(topic)).take(2, 5_000);
    expect(records.map(({ body }) => String(body))).toEqual(['from inside', 'from outside']);
  }

  it('prints how each protocol connects, and passes `helm test` without leaving a queue', async () => {
    const notes = await release.deploy({});
    for (const line of [
      'AWS_ENDPOINT_URL=https://HOST:4566',
      'amqps://HOST:5671',
      'bootstrap.servers=HOST:9093',
    ])
      expect(notes).toContain(line.replace('HOST', release.host));
    expect(await release.follow('helm test')).toContain('Succeeded');
    expect(await release.polymq('queues', 'list')).not.toContain('helm-test');
  });

  it('exposes each protocol by itself without the admin port, and Kafka inside and outside at once', async () => {
    // Kubernetes assigns node ports from above this range first.
    const nodePorts = { kafka: randomInt(30_000, 30_080) };
    const others = ['aws', 'pubsub', 'amqp', 'mqtt', 'serviceBus', 'grpc'];
    await release.deploy({
      ...OPEN,
      expose: {
        ...Object.fromEntries(others.map((name) => [name, NODE_PORT])),
        kafka: { ...NODE_PORT, host: await nodeAddress(), nodePorts },
      },
      networkPolicy: { enabled: true },
    });
    const services = [...others, 'kafka'].map((name) => `polymq-${name.replace('Bus', '-bus')}`);
    const outside = await release.endpointOf(services);
    await expectEveryProtocol('exposed', outside);
    await expectKafkaOnBothSides('node-port', outside);
    const path = '{.items[*].spec.ports[?(@.nodePort)].name}';
    const open = await namespace.kubectl(['get', 'services', `--output=jsonpath=${path}`]);
    expect(open.split(' ').sort()).toEqual('amqp aws grpc kafka mqtt mqtt-ws pubsub service-bus'.split(' '));
    expect(await release.test()).toContain('Succeeded');
  });

  it('serves Kafka through a load balancer', async () => {
    const host = await nodeAddress();
    await release.deploy({ ...OPEN, expose: { kafka: { type: 'LoadBalancer', host } } });
    // The test stands in for a load balancer's controller. kube-proxy then serves the Service at that address.
    const status = JSON.stringify({ status: { loadBalancer: { ingress: [{ ip: host }] } } });
    await namespace.kubectl(['patch', 'service/polymq-kafka', '--subresource=status', `--patch=${status}`]);
    await expectKafkaOnBothSides('load-balancer', { host, port: () => 9094 });
  });

  it("takes variables from ConfigMaps and overrides of the pod's fields, and opens no port that a variable closes", async () => {
    const data = { CONNECTORS_REST_ENABLE: 'false', CONNECTORS_AWS_QUEUES: '[{"name":"declared"}]' };
    await namespace.apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'variables' }, data });
    await namespace.putSecret('variables', { GRPC_ENABLE: 'false' });
    await namespace.putSecret('file', { 'polymq.yaml': 'connectors: { mqtt: { enable: false } }' });
    const containers = [{ name: 'polymq', env: [{ name: 'LOG_LEVEL', value: 'debug' }] }];
    await release.deploy({
      ...OPEN,
      existingConfigMaps: ['variables'],
      existingSecrets: ['variables'],
      existingConfigSecret: 'file',
      podOverrides: { spec: { hostAliases: [{ ip: '192.0.2.1', hostnames: ['db'] }], containers } },
    });
    expect(await release.polymq('queues', 'list')).toContain('declared');
    const exec = (...args: string[]) => namespace.kubectl(['exec', 'polymq-0', '--', ...args]);
    expect(await exec('sh', '-c', 'echo $LOG_LEVEL; cat /etc/hosts')).toMatch(/^debug\n.*192\.0\.2\.1\s+db/s);
    const sockets = await exec('cat', '/proc/net/tcp');
    const listening = [...sockets.matchAll(/:(\w{4}) 0{8}:0000 0A/g)].map(([, port]) => parseInt(port!, 16));
    expect(listening.sort((a, b) => a - b)).toEqual([4566, 5300, 5672, 8080, 8085, 9092]);
  });

  it("is ready, and serves the ports for TLS, when the certificate comes from KubeMQ's variables", async () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    execFileSync(process.execPath, [
      join(PROJECT, 'dist/app/main.js'),
      'secure',
      folder.path,
      '--host',
      release.host,
    ]);
    const read = (name: string): string => readFileSync(join(folder.path, name), 'utf8');
    await namespace.putSecret('kubemq', {
      SECURITY_CERT_DATA: btoa(read('server.pem')),
      SECURITY_KEY_DATA: btoa(read('server.key')),
    });
    await release.deploy({ ...OPEN, existingSecrets: ['kubemq'] });
    await expectEveryProtocol('tls', { ...(await release.endpoint()), authority: read('ca.pem') });
  });

  it('keeps the logins of a Secret with secure.enabled=false', async () => {
    const users = [{ name: 'own', password: 'a-long-enough-password', admin: true }];
    await namespace.putSecret('logins', { AUTHENTICATION_USERS: JSON.stringify(users) });
    await release.deploy({ ...OPEN, existingSecrets: ['logins'] });
    await expect(release.polymq('queues', 'list')).rejects.toThrow(/token|login/);
    await release.polymq('queues', 'list', '--token', 'own~a-long-enough-password');
  });

  it('lets `helm test` and `kubectl exec` in when it requires client certificates', async () => {
    await release.deploy({ secure: { enabled: true }, tls: { clientCertificates: 'required' } });
    await eventually('the broker', () => release.polymq('queues', 'list'));
    expect(await release.test()).toContain('Succeeded');
  });
});
