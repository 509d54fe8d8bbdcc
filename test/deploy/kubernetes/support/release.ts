import { execFileSync } from 'node:child_process';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, onTestFinished } from 'vitest';
import { RELEASE } from '../../../../scripts/build-release.ts';
import { codeOf } from '../../../manual/blocks.ts';
import type { Endpoint } from '../../../support/uniform-clients/client.ts';
import { temporaryFolder } from '../../../support/harness/folder.ts';
import type { Namespace } from './namespace.ts';
import { CHART, eventually, imageValues, nodeAddress, PROJECT, run, TARGET, WAIT_SECONDS } from './target.ts';

/** Small enough for two clusters on a node with two cores. */
export const SMALL = { requests: { cpu: '100m', memory: '256Mi' } };
export const OPEN = { secure: { enabled: false } };
export const WITH_NATS = {
  mode: 'cluster',
  cluster: { nats: { resources: SMALL, ...(TARGET.natsImage !== undefined && { image: TARGET.natsImage }) } },
};
/** The chart's names of ports, where the rig's clients have others. */
const PORT_NAMES: Readonly<Record<string, string>> = { gcp: 'pubsub', 'native-grpc': 'grpc' };

export interface Pod {
  readonly name: string;
  readonly uid: string;
  readonly isReady: boolean;
  readonly restarts: number;
  readonly node: string;
}

/** A folder with the chart of the current release, from the git history. */
export function previousChart(): string {
  const folder = temporaryFolder();
  afterAll(() => folder.remove());
  const archive = execFileSync('git', ['archive', `${RELEASE}:deploy/helm/polymq`], { cwd: PROJECT });
  execFileSync('tar', ['-x', '-C', folder.path], { input: archive });
  return folder.path;
}

function valuesFile(values: object, image: string): string {
  return JSON.stringify({ image: imageValues(image), resources: SMALL, ...values });
}

/** A release of the chart. Its name must contain "polymq", so that its Service has the same name. */
export class Release {
  readonly namespace: Namespace;
  readonly name: string;
  /** Those of the last `deploy`. */
  values: object = {};

  constructor(namespace: Namespace, name = 'polymq') {
    this.namespace = namespace;
    this.name = name;
  }

  get host(): string {
    return `${this.name}.${this.namespace.name}.svc`;
  }

  /** Installs or upgrades, and waits for the rollout. Returns the notes. */
  async deploy(
    values: object,
    { chart = CHART, image = TARGET.image, waits = true, flags = [] as string[] } = {},
  ) {
    const all = valuesFile(values, image);
    const command = ['upgrade', '--install', this.name, chart, '--values=-', `--timeout=${WAIT_SECONDS}s`];
    const notes = await this.namespace.helm([...command, ...flags], all);
    this.values = values;
    if (waits) await this.rolledOut();
    return notes;
  }

  /** Upgrades with these values in place of those with the same names. */
  change(values: object, options?: Parameters<Release['deploy']>[1]): Promise<string> {
    return this.deploy({ ...this.values, ...values }, options);
  }

  /** Runs a block of docs/kubernetes.md in the release's namespace, in a folder that has the chart and the release's values.yaml. */
  async follow(selector: string): Promise<string> {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    symlinkSync(join(PROJECT, 'deploy'), join(folder.path, 'deploy'));
    writeFileSync(join(folder.path, 'values.yaml'), valuesFile(this.values, TARGET.image));
    const [block = ''] = codeOf('docs/kubernetes.md', selector);
    const commands = block.replaceAll(/^(kubectl|helm) /gm, `$1 --namespace=${this.namespace.name} `);
    return run('bash', ['-euo', 'pipefail', '-c', `cd "$0"\n${commands}`, folder.path]);
  }

  async rolledOut(): Promise<void> {
    const selector = `--selector=app.kubernetes.io/instance=${this.name}`;
    await this.namespace.kubectl([
      'rollout',
      'status',
      'statefulset,deployment',
      selector,
      `--timeout=${WAIT_SECONDS}s`,
    ]);
    await eventually('the old pods to end', async () => (await this.pods()).every(({ isReady }) => isReady));
  }

  async rollBack(): Promise<void> {
    await this.namespace.helm(['rollback', this.name]);
    await this.rolledOut();
  }

  /** `part` is `polymq` or `polymq-nats`. A pod that is being deleted is not ready. */
  async pods(part = 'polymq'): Promise<Pod[]> {
    const selector = `--selector=app.kubernetes.io/instance=${this.name},app.kubernetes.io/name=${part}`;
    const pods: Pod[] = [];
    for (const { metadata, spec, status } of (await this.namespace.get('pods', selector)).items) {
      const [{ ready = false, restartCount = 0 } = {}] = status.containerStatuses ?? [];
      const isReady = ready && metadata.deletionTimestamp === undefined;
      pods.push({
        name: metadata.name,
        uid: metadata.uid,
        isReady,
        restarts: restartCount,
        node: spec.nodeName,
      });
    }
    return pods;
  }

  /** The output of the first pod that has failed to start. */
  refusal(): Promise<string> {
    return eventually('a pod to exit', async () => {
      const failed = (await this.pods()).find(({ isReady, restarts }) => !isReady && restarts > 0);
      const output = failed && (await this.namespace.kubectl(['logs', '--previous', failed.name]));
      return output !== undefined && output !== '' && !output.startsWith('unable to retrieve') && output;
    });
  }

  /** Runs the `polymq` command in a broker's pod. */
  polymq(...args: string[]): Promise<string> {
    return this.namespace.kubectl(['exec', `service/${this.name}`, '--', 'polymq', ...args]);
  }

  test(): Promise<string> {
    return this.namespace.helm(['test', this.name, `--timeout=${WAIT_SECONDS}s`]);
  }

  /** Reaches the ports of the release's Service through a Service of the test's own, which every version of the chart leaves alone. */
  async endpoint(): Promise<Endpoint> {
    const { spec } = await this.namespace.get(`service/${this.name}`);
    const name = `${this.name}-test-clients`;
    const ports = [];
    for (const { name, port } of spec.ports) ports.push({ name, port });
    await this.namespace.apply({
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name },
      spec: { type: 'NodePort', selector: spec.selector, ports },
    });
    // Kafka tells these clients the Service's name, which only pods can resolve.
    return { ...(await this.endpointOf([name])), ...{ isPinned: true } };
  }

  /** Like `endpoint`, with the authority and the administrator that the chart has generated. */
  async securedEndpoint(): Promise<Endpoint> {
    const { password = '' } = await this.namespace.secret(`${this.name}-admin`);
    return {
      ...(await this.endpoint()),
      authority: (await this.namespace.secret(`${this.name}-tls`))['ca.crt'],
      login: { user: 'admin', token: password, bearer: `admin~${password}` },
    };
  }

  /** The admin port of each pod, for its metrics. */
  async podEndpoints(like: Endpoint): Promise<Endpoint[]> {
    const endpoints: Endpoint[] = [];
    for (const { name } of await this.pods()) {
      await this.namespace.kubectl(['label', 'pod', name, `pod=${name}`]);
      const spec = { type: 'NodePort', selector: { pod: name }, ports: [{ name: 'api', port: 8080 }] };
      await this.namespace.apply({ apiVersion: 'v1', kind: 'Service', metadata: { name }, spec });
      endpoints.push({ ...like, ...(await this.endpointOf([name])) });
    }
    return endpoints;
  }

  /** The node ports of these Services. */
  async endpointOf(services: readonly string[]): Promise<Endpoint> {
    const ports = new Map<string, number>();
    for (const service of services)
      for (const { name, nodePort } of (await this.namespace.get(`service/${service}`)).spec.ports)
        ports.set(name, nodePort);
    return {
      host: await nodeAddress(),
      port(listener) {
        const port = ports.get(PORT_NAMES[listener] ?? listener);
        if (port === undefined) throw new Error(`No Service has a node port for ${listener}`);
        return port;
      },
    };
  }
}
