// A node's check of its declarations against the cluster's definitions, before it reports ready (ADR-0102).
import type { Coordinator } from '../../cluster/contract.ts';
import { reportOf } from '../../cluster/partitions/reports.ts';
import type { Definitions } from '../../core/recovery/definitions.ts';
import { summarize } from '../../ops/declarations/types.ts';
import type { InstanceParts } from '../instance.ts';
import { hasDeclarations } from '../serving/connectors.ts';

/** Rejects if this node must not serve, because a declaration that its files have changed cannot be applied. */
export async function checkDeclarations(
  parts: InstanceParts,
  coordinator: Coordinator,
  definitions: Definitions,
): Promise<void> {
  const { config, passedCheck = {} } = parts;
  // A gateway never leads, and so applies no declaration.
  if (passedCheck.hasPassed === true || config.nats.gateway || !hasDeclarations(config)) return;
  const { rehearseStart } = await import('../serving/rehearsal.ts');
  const hasSurvivors = coordinator.members().some((one) => reportOf(one).takes > 0);
  const { stopping } = await rehearseStart({ ...parts, definitions, hasSurvivors });
  if (stopping.length > 0)
    throw new Error(
      `This node does not start, because its declarations cannot be applied to the cluster. None of them was applied. ${summarize(stopping)}`,
    );
  passedCheck.hasPassed = true;
}
