// Renders the Helm chart, and finds the settings that its broker would have.
import { spawnSync, type SpawnSyncReturns } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, expect } from 'vitest';
import { parseAllDocuments } from 'yaml';
import type { Config } from '../../../src/app/settings.ts';
import { temporaryFolder } from '../harness/folder.ts';
import { program } from '../harness/foreign.ts';
import { deployedConfig, IMAGE_VARIABLES } from './deployed-settings.ts';

export interface Named {
  readonly name: string;
}

interface Container {
  readonly args: readonly string[];
  readonly env: readonly (Named & {
    readonly value?: string;
    readonly valueFrom?: Partial<
      Record<'configMapKeyRef' | 'secretKeyRef', Named & { readonly key: string }>
    >;
  })[];
  readonly envFrom?: readonly { readonly configMapRef?: Named; readonly secretRef?: Named }[];
  readonly ports: readonly (Named & { readonly containerPort: number })[];
  readonly volumeMounts?: readonly (Named & { readonly mountPath: string })[];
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
      readonly spec: {
        readonly containers: readonly [Container];
        readonly volumes?: readonly (Named & { readonly configMap?: Named })[];
      };
    };
  };
}

/** The data of the user's own ConfigMaps and Secrets, by their names. */
type Existing = Readonly<Record<string, Readonly<Record<string, string>>>>;

export const helm = program('helm', 'version');
export const chart = join(import.meta.dirname, '../../../deploy/helm/polymq');

/** The container's variables, as the kubelet makes them. A field of the pod has the value `pod-0`. */
export function environmentOf(container: Container, manifests: readonly Manifest[], existing: Existing = {}) {
  const dataOf = (kind: string, name: string) =>
    existing[name] ?? manifests.find((one) => one.kind === kind && one.metadata.name === name)?.data;
  const env: Record<string, string> = {};
  for (const { configMapRef, secretRef } of container.envFrom ?? [])
    Object.assign(env, dataOf('ConfigMap', (configMapRef ?? secretRef)!.name));
  for (const {
    name,
    value = 'pod-0',
    valueFrom: { configMapKeyRef: map, secretKeyRef: secret } = {},
  } of container.env) {
    if (map !== undefined) env[name] = dataOf('ConfigMap', map.name)![map.key]!;
    else if (secret !== undefined) env[name] = atob(dataOf('Secret', secret.name)![secret.key]!);
    else
      env[name] = value.replaceAll(/\$\$|\$\((\w+)\)/g, (all, other?: string) =>
        other === undefined ? '$' : (env[other] ?? all),
      );
  }
  return env;
}

export const OPEN = { secure: { enabled: false } };

/** Call it once for a test file. The release is named `shop`, and has `base` unless a call replaces those values. */
export function chartRenderer(base: object = {}) {
  const scratch = temporaryFolder();
  afterAll(() => scratch.remove());

  function run(command: readonly string[], values: object): SpawnSyncReturns<string> {
    const file = join(scratch.path, 'values.json');
    writeFileSync(
      file,
      JSON.stringify({ image: { repository: 'registry.example.com/polymq' }, ...base, ...values }),
    );
    return spawnSync(helm ?? '', [...command, chart, '--values', file], { encoding: 'utf8' });
  }

  function render(values: object, existing?: Existing) {
    const { status, stdout, stderr } = run(
      ['template', 'shop', '--namespace=default', '--skip-tests'],
      values,
    );
    expect(status, stderr).toBe(0);
    const manifests = parseAllDocuments(stdout).flatMap((document) => {
      expect(document.errors).toEqual([]);
      return (document.toJS() as Manifest | null) ?? [];
    });
    const find = (kind: string, name = 'shop-polymq'): Manifest | undefined =>
      manifests.find((one) => one.kind === kind && one.metadata.name === name);
    const workload = find('StatefulSet') ?? find('Deployment')!;
    const pod = workload.spec.template;
    const [container] = pod.spec.containers;
    const env = environmentOf(container, manifests, existing);
    /** Writes the file that the container has at this path, and returns where it is on this machine. */
    const mounted = (path: string): string => {
      const mount = container.volumeMounts?.find(({ mountPath }) => mountPath === dirname(path));
      const name = pod.spec.volumes?.find((volume) => volume.name === mount?.name)?.configMap?.name;
      const file = join(scratch.path, path);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, find('ConfigMap', name ?? '')?.data?.['polymq.yaml'] ?? '{}');
      return file;
    };
    const files = () => ({
      file: env['POLYMQ_CONFIG'] === undefined ? '' : mounted(env['POLYMQ_CONFIG']),
      files: container.args.flatMap((one) => /^--config=(.+)/.exec(one)?.slice(1) ?? []).map(mounted),
    });
    const config = (): Promise<Config> => deployedConfig({ ...IMAGE_VARIABLES, ...env }, files());
    const kinds = manifests.map(({ kind }) => kind).sort();
    return { manifests, kinds, find, workload, pod, container, env, files, config };
  }

  return { run, render, folder: scratch.path };
}
