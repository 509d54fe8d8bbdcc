import { spawnSync, type SpawnSyncReturns } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { SETTINGS, type Config } from '../../../src/app/settings.js';
import { VERSION } from '../../../src/app/version.js';
import { ascending, deployedConfig, openPorts } from '../../support/deploy/deployed-settings.js';
import { temporaryFolder } from '../../support/harness/folder.js';
import { program } from '../../support/harness/foreign.js';
import { asNewCluster } from '../../../src/app/cluster/new-cluster.js';

interface Named {
  readonly name: string;
}

interface Container {
  readonly env: readonly (Named & {
    readonly value?: string;
    readonly valueFrom?: { readonly configMapKeyRef: Named & { readonly key: string } };
  })[];
  readonly ports: readonly (Named & { readonly containerPort: number })[];
  readonly volumeMounts: readonly (Named & { readonly mountPath: string })[];
}

/** The fields that the tests read by name. */
interface Manifest {
  readonly kind: string;
  readonly metadata: Named & { readonly labels: object };
  readonly data?: Readonly<Record<string, string>>;
  readonly spec: {
    readonly selector: { readonly matchLabels: object };
    readonly ports?: readonly object[];
    readonly volumeClaimTemplates?: readonly { readonly metadata: Named }[];
    readonly template: {
      readonly metadata: { readonly labels: object; readonly annotations: object };
      readonly spec: { readonly containers: readonly [Container]; readonly volumes?: readonly Named[] };
    };
  };
}

const helm = program('helm', 'version');
const chart = join(import.meta.dirname, '../../../deploy/helm/polymq');
const scratch = temporaryFolder();
afterAll(() => scratch.remove());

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

function run(command: readonly string[], values: object): SpawnSyncReturns<string> {
  const file = join(scratch.path, 'values.json');
  writeFileSync(file, JSON.stringify({ image: { repository: 'registry.example.com/polymq' }, ...values }));
  return spawnSync(helm ?? '', [...command, chart, '--values', file], { encoding: 'utf8' });
}

function render(values: object) {
  const { status, stdout, stderr } = run(['template', 'shop'], values);
  expect(status, stderr).toBe(0);
  const manifests = parseAllDocuments(stdout).map((document) => {
    expect(document.errors).toEqual([]);
    return document.toJS() as Manifest;
  });
  const find = (...kinds: string[]): Manifest | undefined =>
    manifests.find(({ kind }) => kinds.includes(kind));
  const workload = find('StatefulSet', 'Deployment')!;
  const pod = workload.spec.template;
  const [container] = pod.spec.containers;
  const dataOf = (name: string) =>
    manifests.find(({ kind, metadata }) => kind === 'ConfigMap' && metadata.name === name)?.data;
  const env = Object.fromEntries(
    container.env.map(({ name, value, valueFrom }) => {
      const source = valueFrom?.configMapKeyRef;
      // Kubernetes turns $$ into $.
      return [name, source ? dataOf(source.name)![source.key]! : value!.split('$$').join('$')];
    }),
  );
  const config = (): Promise<Config> => {
    const file = join(scratch.path, 'polymq.yaml');
    writeFileSync(file, dataOf(workload.metadata.name)?.['polymq.yaml'] ?? '');
    return deployedConfig(env, { file });
  };
  return { kinds: manifests.map(({ kind }) => kind).sort(), find, workload, pod, container, env, config };
}

describe("the Helm chart's files", () => {
  it("deploy the package's version", () => {
    expect(parse(readFileSync(join(chart, 'Chart.yaml'), 'utf8'))).toMatchObject({ appVersion: VERSION });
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
      expect(names(container.volumeMounts)).toEqual(names([...(pod.spec.volumes ?? []), ...claims]));
      const isMounted = (path: string): boolean =>
        container.volumeMounts.some(({ mountPath }) => `${path}/`.startsWith(`${mountPath}/`));
      expect(Object.values(env).filter((value) => value.startsWith('/') && !isMounted(value))).toEqual([]);
    });
  });

  it('runs a single node as a StatefulSet with a volume', async () => {
    const { kinds, workload, config } = render({ persistence: { size: '50Gi', storageClass: 'fast' } });
    expect(kinds).toEqual(['Service', 'Service', 'StatefulSet']);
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
    expect(kinds).toEqual(['ConfigMap', 'Deployment', 'Service']);
    expect(workload.spec).toMatchObject({ replicas: 3 });
    expect(pod.spec).toHaveProperty('affinity.podAntiAffinity');
    expect(await config()).toMatchObject({ store: { engine: 'nats' }, nats: CLUSTER.cluster.nats });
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

  it('takes the configuration file as text, and restarts the pod when it changes', async () => {
    const [warn, debug] = [
      render({ config: 'log:\n  level: warn\n' }),
      render({ config: 'log: { level: debug }' }),
    ];
    expect((await warn.config()).log.level).toBe('warn');
    expect(warn.pod.metadata.annotations).not.toEqual(debug.pod.metadata.annotations);
  });

  it('uses existing Secrets for variables and for the configuration file', () => {
    const { container, pod, env, kinds } = render({
      existingSecrets: ['keys'],
      existingConfigSecret: 'file',
    });
    expect(container).toHaveProperty('envFrom', [{ secretRef: { name: 'keys' } }]);
    expect(pod.spec.volumes).toEqual([{ name: 'config', secret: { secretName: 'file' } }]);
    expect(env['POLYMQ_CONFIG']).toBe('/etc/polymq/config/polymq.yaml');
    expect(kinds).not.toContain('ConfigMap');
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
    [{ mode: 'cluster' }, 'Set cluster.nats.url'],
    [{ mode: 'standalone' }, 'mode'],
    [{ replicas: 3 }, 'replicas'],
    [{ listeners: { api: { port: 0 } } }, 'port'],
    [{ settings: { API_PORT: 9000 } }, 'use the chart value listeners.api.port'],
    [{ config: { store: { path: '/var/lib/polymq' } } }, 'use the chart value persistence'],
    [{ config: 'grpc: { enable: false }' }, 'use the chart value listeners.grpc.enabled'],
    [{ settings: { SECURITY_CERT_FILENAME: '/tls.crt' } }, 'use the chart value tls.existingSecret'],
    [{ tls: { clientCertificates: 'required' } }, 'Set tls.existingSecret'],
    [{ config: { log: { level: 'warn' } }, existingConfigSecret: 'file' }, 'not both'],
  ])('refuses %j', (values, message) => {
    const { status, stderr } = run(['template', 'shop'], values);
    expect({ status, stderr }).toEqual({ status: 1, stderr: expect.stringContaining(message) });
  });
});
