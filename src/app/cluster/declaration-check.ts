// A node's check of its declarations against the cluster's definitions, before it reports ready (ADR-0102).
import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { stringifyExactJson } from '../../base/exact-json.ts';
import type { Coordinator } from '../../cluster/contract.ts';
import { reportOf } from '../../cluster/partitions/reports.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { Definitions } from '../../core/recovery/definitions.ts';
import { settingsOf, type Setting } from '../../ops/config/setting.ts';
import type { InstanceParts } from '../instance.ts';
import { enabledConnectors, valueAt } from '../serving/connectors.ts';
import { findProblems, summarize } from '../serving/rehearsal.ts';
import type { Config } from '../settings.ts';

/** The registry entry with the fingerprint of the configuration that the controller's leader applied last. */
const APPLIED = { kind: 'polymq.configuration', key: 'applied' } as const;

/** The settings that say where one node listens. */
const ADDRESS_SETTING = /[pP]orts?$|\.(advertised|published)\w+$|\.(listeners|nodeId)$/;

/**
 * Resolves with the configuration's fingerprint if this node may serve. Rejects if it could not apply a declaration, unless the cluster
 * runs with this very configuration: a client has then caused the conflict, and refusing would keep out every node that restarts.
 */
export async function checkDeclarations(
  parts: InstanceParts,
  coordinator: Coordinator,
  definitions: Definitions,
): Promise<string> {
  const { problems, files } = await findProblems({
    ...parts,
    definitions,
    hasSurvivors: coordinator.members().some((one) => reportOf(one).takes > 0),
  });
  const fingerprint = await fingerprintOf(parts.config, files);
  if (problems.length === 0) return fingerprint;
  const applied = definitions.records.find(({ kind, key }) => kind === APPLIED.kind && key === APPLIED.key);
  if (applied?.value !== fingerprint)
    throw new Error(
      `This node does not start, because its declarations cannot be applied to the cluster. None of them was applied. ${summarize(problems)}`,
    );
  parts.log.warn(
    "Some declarations conflict with changes since the cluster applied them. This node skips them if it becomes the controller's leader",
    { problems: summarize(problems) },
  );
  return fingerprint;
}

/** Call it on the controller's leader, when it has applied its declarations. */
export async function recordApplied(broker: Broker, fingerprint: string): Promise<void> {
  if (broker.registry.get(APPLIED.kind, APPLIED.key)?.value !== fingerprint)
    await broker.change([{ do: 'put', ...APPLIED, value: fingerprint }]);
}

/** Covers the declarations, the files that they read and the settings that decide how they are applied. */
async function fingerprintOf(config: Config, files: readonly string[]): Promise<string> {
  // A password could be guessed from the hash. A declaration's secrets are in the store anyway.
  const isCovered = ({ key, kind, secret }: Setting): boolean =>
    !ADDRESS_SETTING.test(key) && (kind === 'declarations' || !secret);
  const settings = enabledConnectors(config)
    .flatMap((one) => settingsOf(one.settings))
    .filter(isCovered)
    .map(({ key, path }) => [key, valueAt(config, path) ?? null]);
  const contents = await Promise.all(files.map((file) => readFile(file, 'base64').catch(() => null)));
  const { aliases, routes, strict } = config;
  return createHash('sha256')
    .update(stringifyExactJson({ settings, aliases, routes, strict, contents }))
    .digest('base64url');
}
