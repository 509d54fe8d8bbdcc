import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { chartFiles } from '../../../scripts/chart-files.ts';
import { asNewCluster } from '../../../src/app/cluster/new-cluster.ts';
import { SETTINGS } from '../../../src/app/settings.ts';
import { VERSION } from '../../../src/app/version.ts';
import { chart, chartRenderer, helm, OPEN, type Named } from '../../support/deploy-files/chart.ts';
import { ascending, openPorts } from '../../support/deploy-files/deployed-settings.ts';

const CLUSTER = { mode: 'cluster', cluster: { nats: { url: 'nats-0.nats:4222,nats-1.nats:4222' } } };
const TLS = { existingSecret: 'server-tls' };
const EVERYTHING = {
  listeners: {
    api: { port: 8181 },
    amqpManagement: { enabled: true },
    amqpWebSocket: { enabled: true },
    schemaRegistry: { enabled: true },
  },
  config: { connectors: { aws: { enable: true, queues: [{ name: 'orders' }] } } },
  existingSecrets: ['credentials'],
  secretMounts: [{ secretName: 'policy', mountPath: '/etc/polymq/policy' }],
  tls: { ...TLS, clientCertificates: 'optional', allowPlain: true },
  serviceMonitor: { enabled: true },
  podDisruptionBudget: { enabled: true },
  imagePullSecrets: [{ name: 'registry' }],
  nodeSelector: { disk: 'ssd' },
  podLabels: { team: 'shop' },
};

const { run, render } = chartRenderer(OPEN);

describe("the Helm chart's files", () => {
  it("deploy the package's version", () => {
    expect(parse(readFileSync(join(chart, 'Chart.yaml'), 'utf8'))).toMatchObject({ appVersion: VERSION });
  });

  it('are up to date (npm run generate -- settings)', () => {
    for (const [path, text] of chartFiles()) expect(readFileSync(path, 'utf8'), path).toBe(text);
  });

  it('give the right configuration key for every variable that the chart controls', () => {
    const template = readFileSync(join(chart, 'templates/_settings.tpl'), 'utf8');
    const pairs = [...template.matchAll(/^(\w+):[\s{]+key: ([\w.]+)/gm)].map(
      ([, name, key]) => `${name} ${key}`,
    );
    expect(pairs).toContain('API_PORT api.port');
    const known = SETTINGS.map(({ environment, key }) => `${environment} ${key}`);
    expect(pairs.filter((pair) => !known.includes(pair))).toEqual([]);
  });
});

describe.skipIf(helm === undefined)('the Helm chart', () => {
  describe.each([
    ['single mode', {}],
    ['cluster mode', CLUSTER],
    ['single mode with every option', { ...EVERYTHING, persistence: { existingClaim: 'store' } }],
    [
      'cluster mode with every option',
      { ...EVERYTHING, mode: 'cluster', cluster: { nats: { url: 'nats:4222', credentialsSecret: 'nats' } } },
    ],
    ['a secured cluster with its own NATS', { mode: 'cluster', secure: {} }],
    ['TLS only, without SQS', { tls: TLS, listeners: { aws: { enabled: false } } }],
  ])('in %s', (_, values) => {
    it('passes helm lint --strict', () => {
      const { status, stdout, stderr } = run(['lint', '--strict'], values);
      expect(status, stdout + stderr).toBe(0);
    });

    it('has valid settings, and a Service for exactly the ports that they open', async () => {
      const { container, pod, workload, find, config } = render(values);
      const { ports } = container;
      expect(ascending(ports.map(({ containerPort }) => containerPort))).toEqual(openPorts(await config()));
      // The limit of Kubernetes for the name of a port.
      expect(ports.filter(({ name }) => name.length > 15)).toEqual([]);
      const service = find('Service')!;
      expect(service.spec.ports).toEqual(
        ports.map(({ name, containerPort }) => ({ name, port: containerPort, targetPort: name })),
      );
      expect(pod.metadata.labels).toMatchObject(service.spec.selector);
      expect(pod.metadata.labels).toMatchObject(workload.spec.selector.matchLabels);
    });

    it('mounts a volume for every path in its settings', () => {
      const { container, pod, workload, env } = render(values);
      const claims = workload.spec.volumeClaimTemplates?.map(({ metadata }) => metadata) ?? [];
      const names = (list: readonly Named[]): string[] => list.map(({ name }) => name).sort();
      const { volumeMounts = [] } = container;
      expect(names(volumeMounts)).toEqual(names([...(pod.spec.volumes ?? []), ...claims]));
      const isMounted = (path: string): boolean =>
        volumeMounts.some(({ mountPath }) => `${path}/`.startsWith(`${mountPath}/`));
      expect(Object.values(env).filter((value) => value.startsWith('/') && !isMounted(value))).toEqual([]);
    });
  });

  it('runs a single node as a StatefulSet with a volume', async () => {
    const { kinds, workload, config } = render({ persistence: { size: '50Gi', storageClass: 'fast' } });
    expect(kinds).toEqual(['ConfigMap', 'Service', 'Service', 'StatefulSet']);
    expect(workload.spec).toMatchObject({
      replicas: 1,
      volumeClaimTemplates: [
        { spec: { storageClassName: 'fast', resources: { requests: { storage: '50Gi' } } } },
      ],
    });
    expect((await config()).store).toMatchObject({ engine: 'disk', path: '/data' });
  });

  it("tells Kafka clients the Service's name, unless another is given", async () => {
    const hostOf = async (values: object): Promise<string> =>
      (await render(values).config()).connectors.kafka.advertisedHost;
    expect(await hostOf(CLUSTER)).toBe('shop-polymq.default.svc');
    expect(await hostOf({ listeners: { kafka: { advertisedHost: 'mq.example.com' } } })).toBe(
      'mq.example.com',
    );
  });

  it('runs a cluster as a Deployment on the given NATS servers', async () => {
    const { kinds, workload, pod, config } = render(CLUSTER);
    expect(kinds).toEqual([
      'ConfigMap',
      'ConfigMap',
      'ConfigMap',
      'Deployment',
      'PodDisruptionBudget',
      'Service',
    ]);
    expect(workload.spec).toMatchObject({ replicas: 3, strategy: { rollingUpdate: { maxSurge: 0 } } });
    expect(pod.spec).toHaveProperty('affinity.podAntiAffinity');
    // A local volume would make `kubectl drain` refuse the pod.
    expect(pod.spec.volumes).toEqual([
      { name: 'declarations', configMap: { name: 'shop-polymq-declarations' } },
    ]);
    expect(await config()).toMatchObject({
      store: { engine: 'nats' },
      nats: { ...CLUSTER.cluster.nats, name: 'polymq', installation: 'shop-polymq.default.svc' },
    });
  });

  it.each([
    [{}, 7],
    [{ cluster: { ...CLUSTER.cluster, replicas: 2 } }, 7],
    [{ cluster: { ...CLUSTER.cluster, replicas: 7 } }, 15],
    [{ settings: { NATS_INITIAL_NODES: 0 } }, 4],
    [{ config: { nats: { initialNodes: 5 } } }, 11],
    [{ settings: { NATS_PARTITIONS: 1 } }, 1],
    [{ config: { nats: { partitions: 2 } } }, 2],
  ])('gives a new cluster with the values %j %i partitions', async (values, partitions) => {
    const config = await render({ ...CLUSTER, ...values }).config();
    expect(asNewCluster(config)).toMatchObject({ nats: { partitions } });
  });

  it('changes neither the pods nor the partitions of an existing cluster with its replicas', async () => {
    const doubled = render({ ...CLUSTER, cluster: { ...CLUSTER.cluster, replicas: 6 } });
    expect(doubled.pod).toEqual(render(CLUSTER).pod);
    expect(await doubled.config()).toMatchObject({ nats: { partitions: 4 } });
  });

  it.each([{ existingConfigSecret: 'own' }, { existingSecrets: ['own'] }])(
    'leaves the partitions to a Secret, which it cannot read: %j',
    (values) => {
      expect(render({ ...CLUSTER, ...values }).env).not.toHaveProperty('NATS_PARTITIONS');
    },
  );

  it.each([{}, CLUSTER])(
    'runs without root or service links, and stays ready during an alarm: %j',
    (values) => {
      const { pod, container } = render(values);
      expect(pod.spec).toMatchObject({
        enableServiceLinks: false,
        securityContext: { runAsNonRoot: true, fsGroup: 1000 },
      });
      expect(container).toMatchObject({
        image: `registry.example.com/polymq:${VERSION}`,
        startupProbe: { httpGet: { path: '/health', port: 'api', scheme: 'HTTP' } },
        livenessProbe: { httpGet: { path: '/health', port: 'api', scheme: 'HTTP' } },
        readinessProbe: { httpGet: { path: '/ready/consumers', port: 'api', scheme: 'HTTP' } },
      });
    },
  );

  it('probes over HTTPS with TLS, and over TCP when client certificates are required', () => {
    expect(render({ tls: TLS }).container).toHaveProperty('readinessProbe.httpGet.scheme', 'HTTPS');
    const { container } = render({ tls: { ...TLS, clientCertificates: 'required' } });
    for (const probe of ['startupProbe', 'livenessProbe', 'readinessProbe']) {
      expect(container).toHaveProperty(`${probe}.tcpSocket.port`, 'api');
      expect(container).not.toHaveProperty(`${probe}.httpGet`);
    }
  });

  it('passes large numbers, booleans, lists and dollar signs to the broker unchanged', async () => {
    const { config } = render({
      settings: {
        STORE_MEMORY_MAX_BYTES: 2 ** 32,
        CONNECTORS_AMQP_STRICT_NAMES: false,
        CONNECTORS_AWS_QUEUES: [{ name: 'orders' }],
        CONNECTORS_AMQP_SERVER_PRODUCT: 'a$$b $(c)',
      },
      config: { store: { minFreeBytes: 2 ** 31 }, connectors: { aws: { accountId: '000000000123' } } },
    });
    expect(await config()).toMatchObject({
      store: { memoryMaxBytes: 2 ** 32, minFreeBytes: 2 ** 31 },
      connectors: {
        aws: { accountId: '000000000123', queues: [{ name: 'orders' }] },
        amqp: { strictNames: false, serverProduct: 'a$$b $(c)' },
      },
    });
  });

  it('takes the configuration file as text, and gives each version a ConfigMap of its own', async () => {
    const [warn, debug] = [
      render({ config: 'log:\n  level: warn\n' }),
      render({ config: 'log: { level: debug }' }),
    ];
    expect((await warn.config()).log.level).toBe('warn');
    expect(warn.pod.spec.volumes).not.toEqual(debug.pod.spec.volumes);
  });

  it('uses existing Secrets for variables and for the configuration file', () => {
    const { pod, env } = render(
      { existingSecrets: ['keys'], existingConfigSecret: 'file' },
      { keys: { LOG_LEVEL: 'warn' } },
    );
    expect(env['LOG_LEVEL']).toBe('warn');
    expect(pod.spec.volumes).toEqual([{ name: 'config', secret: { secretName: 'file' } }]);
    expect(env['POLYMQ_CONFIG']).toBe('/etc/polymq/config/polymq.yaml');
  });

  it('opens no port that a variable closes, under any of its names and from any place', async () => {
    const switches = Object.keys(render({}).env).filter((name) => /^(?!AUTH).*_ENABLE$/.test(name));
    const names = SETTINGS.filter(({ environment }) => switches.includes(environment));
    const closing = (nameOf: (setting: (typeof names)[number]) => string | undefined) =>
      Object.fromEntries(names.map((setting) => [nameOf(setting) ?? setting.environment, 'false']));
    const own = closing(({ environment }) => environment);
    const other = closing(({ otherEnvironments }) => otherEnvironments[0]);
    expect(other).toHaveProperty('CONNECTORS_REST_ENABLE');
    for (const variables of [own, other])
      for (const value of ['existingSecrets', 'existingConfigMaps'])
        expect(openPorts(await render({ [value]: ['mine'] }, { mine: variables }).config())).toEqual([8080]);
    expect(await render({ settings: { CONNECTORS_REST_ENABLE: false } }).config()).toMatchObject({
      rest: { enable: false },
    });
    const config = Object.fromEntries(names.map(({ key, otherKeys }) => [otherKeys[0] ?? key, false]));
    for (const existingSecrets of [[], ['mine']])
      expect(openPorts(await render({ config, existingSecrets }).config())).toEqual([8080]);
  });

  it("follows a certificate from KubeMQ's variables with its probes and ports", async () => {
    const kubemq = { SECURITY_CERT_FILENAME: '/tls/cert.pem', SECURITY_KEY_FILENAME: '/tls/key.pem' };
    const { container, config } = render(
      { existingSecrets: ['kubemq'], tls: { fromVariables: true } },
      { kubemq },
    );
    expect(container).toHaveProperty('readinessProbe.httpGet.scheme', 'HTTPS');
    expect(render({ settings: kubemq }).container).toHaveProperty('readinessProbe.httpGet.scheme', 'HTTPS');
    expect(ascending(container.ports.map(({ containerPort }) => containerPort))).toEqual(
      openPorts(await config()),
    );
  });

  it("overrides a pod's fields, and merges lists by name", () => {
    const { pod, container, env } = render({
      podOverrides: {
        metadata: { labels: { team: 'shop' } },
        spec: {
          priorityClassName: 'high',
          securityContext: { runAsUser: 2000, fsGroup: null },
          containers: [
            {
              name: 'polymq',
              env: [
                { name: 'POLYMQ_API', value: 'http://other' },
                { name: 'A', value: 'b' },
              ],
            },
            { name: 'sidecar', image: 'sidecar' },
          ],
        },
      },
    });
    expect(pod.metadata.labels).toMatchObject({ team: 'shop', 'app.kubernetes.io/name': 'polymq' });
    expect(pod.spec).toMatchObject({
      priorityClassName: 'high',
      securityContext: { runAsUser: 2000, runAsNonRoot: true },
      containers: [
        { name: 'polymq', args: ['serve', '--config=/etc/polymq/declarations/polymq.yaml'] },
        { name: 'sidecar' },
      ],
    });
    expect(pod.spec).not.toHaveProperty('securityContext.fsGroup');
    expect(env).toMatchObject({ POLYMQ_API: 'http://other', A: 'b', STORE_PATH: '/data' });
    expect(container.env.filter(({ name }) => name === 'POLYMQ_API')).toHaveLength(1);
  });

  it('adds a ServiceMonitor and a PodDisruptionBudget that select its own objects', () => {
    const { find, pod } = render({ ...EVERYTHING, ...CLUSTER });
    const [monitor, budget] = [find('ServiceMonitor')!, find('PodDisruptionBudget')!];
    expect(monitor.spec).toMatchObject({ endpoints: [{ port: 'api', path: '/metrics' }] });
    expect(find('Service')?.metadata.labels).toMatchObject(monitor.spec.selector.matchLabels);
    expect(budget.spec).toMatchObject({ maxUnavailable: 1 });
    expect(pod.metadata.labels).toMatchObject(budget.spec.selector.matchLabels);
  });

  it.each([
    [{ image: {} }, 'Set image.repository'],
    [{ mode: 'cluster', cluster: { nats: { credentialsSecret: 'nats' } } }, 'Set cluster.nats.url'],
    [{ mode: 'cluster', cluster: { nats: { persistence: { size: '10GB' } } } }, 'is not a size'],
    [{ expose: { kafka: { type: 'LoadBalancer' } } }, 'Set expose.kafka.host'],
    [{ expose: { kafka: { type: 'NodePort', host: 'node' } } }, 'Set expose.kafka.nodePorts.kafka'],
    [{ expose: { stomp: { type: 'NodePort' } } }, 'Set listeners.stomp.enabled'],
    [{ expose: { amqp: { type: 'NodePort', nodePorts: { amqps: 31_671 } } } }, 'the open ports are: amqp'],
    [
      { secure: { enabled: true }, settings: { AUTHENTICATION_ENABLE: false } },
      'use the chart value secure.enabled',
    ],
    [
      { secure: { enabled: true }, settings: { AUTHENTICATION_USERS: [{ name: 'a' }] } },
      'would replace the administrator',
    ],
    [{ backup: { schedule: '0 3 * * *' } }, 'Set backup.claim'],
    [{ mode: 'standalone' }, 'mode'],
    [{ replicas: 3 }, 'replicas'],
    [{ listeners: { api: { port: 0 } } }, 'port'],
    [{ settings: { API_PORT: 9000 } }, 'use the chart value listeners.api.port'],
    [{ config: { store: { path: '/var/lib/polymq' } } }, 'use the chart value persistence'],
    [{ config: 'grpc: { enable: false }' }, 'use the chart value listeners.grpc.enabled'],
    [
      { tls: TLS, settings: { SECURITY_CERT_FILENAME: '/tls.crt' } },
      'use the chart value tls.existingSecret',
    ],
    [{ tls: { clientCertificates: 'required' } }, 'Set tls.existingSecret'],
    [{ config: { log: { level: 'warn' } }, existingConfigSecret: 'file' }, 'not both'],
  ])('refuses %j', (values, message) => {
    const { status, stderr } = run(['template', 'shop'], values);
    expect({ status, stderr }).toEqual({ status: 1, stderr: expect.stringContaining(message) });
  });
});
