import { existsSync, readdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { tryParseObject } from '../../../base/json.ts';
import { readTextFile } from '../../../input/files/read-file.ts';
import { asText } from '../../../input/files/scalars.ts';
import type { Table } from '../../../input/schemas/read.ts';
import { tableOf } from './intrinsics.ts';

/** Levels of stages inside stages. */
const STAGE_DEPTH_MAX = 10;

/** A stack as the `manifest.json` of `cdk synth` describes it. */
interface CdkStack {
  readonly path: string;
  readonly name: string;
  readonly region: string | undefined;
}

/** The templates of the stacks in a `cdk.out` folder, or in the one inside a project's folder. */
export function cdkTemplatesIn(folder: string): readonly string[] {
  const own = stacksIn(folder, STAGE_DEPTH_MAX);
  return (own.length > 0 ? own : stacksIn(join(folder, 'cdk.out'), STAGE_DEPTH_MAX)).map(({ path }) => path);
}

/** What the manifest beside a template says about it. */
export function cdkStackOf(template: string): CdkStack | undefined {
  if (!template.endsWith('.template.json')) return undefined;
  return stacksIn(dirname(template), 0).find(({ path }) => basename(path) === basename(template));
}

/** The file of a nested stack whose URL names an asset by its hash. */
export function cdkAssetOf(folder: string, url: unknown): string | undefined {
  const hash = /([\da-f]{64})\.json/.exec(JSON.stringify(url ?? ''))?.[1];
  if (hash === undefined) return undefined;
  return readdirSync(folder)
    .filter((name) => name.endsWith('.assets.json'))
    .map((name) => tableOf(tableOf(jsonAt(join(folder, name))['files'])[hash]))
    .map((asset) => asText(tableOf(asset['source'])['path']))
    .find((path) => path !== undefined);
}

function stacksIn(folder: string, stageDepth: number): readonly CdkStack[] {
  const artifacts = tableOf(jsonAt(join(folder, 'manifest.json'))['artifacts']);
  return Object.entries(artifacts).flatMap(([id, artifact]) => {
    const { type, environment, properties } = tableOf(artifact);
    const { templateFile, stackName, directoryName } = tableOf(properties);
    const stage = basename(asText(directoryName) ?? '');
    if (type === 'cdk:cloud-assembly' && /^[\w-]/.test(stage) && stageDepth > 0)
      return stacksIn(join(folder, stage), stageDepth - 1);
    if (type !== 'aws:cloudformation:stack' || typeof templateFile !== 'string') return [];
    const region = /\/([a-z-]+-\d+)$/.exec(asText(environment) ?? '')?.[1];
    return [{ path: join(folder, templateFile), name: asText(stackName) ?? id, region }];
  });
}

function jsonAt(path: string): Table {
  return existsSync(path) ? tableOf(tryParseObject(readTextFile('import', path))) : {};
}
