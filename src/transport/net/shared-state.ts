import { modulesOnStack, UNKNOWN_MODULE } from '../../base/stack-modules.ts';

/** The modules that keep state for all clients, by the start of their names. Nobody knows what is left of it once one was interrupted. */
const SHARED_STATE = [
  'core/',
  'journal/',
  'cluster/',
  'base/memory/',
  'base/body-budget',
  'base/fair-scheduler',
  'connectors/kit/delivery/',
  'ops/routes/',
  UNKNOWN_MODULE,
];

/** The same for a connector that keeps its state in a folder of this name. */
const CONNECTOR_STORE = /^connectors\/[^/]+\/store\//;

/** The module that catches a connection's errors. What has called it is not interrupted. */
const CATCHER = 'transport/net/connection-scope';
/** An error with a longer chain of causes counts as unknown. */
const CAUSES_MAX = 8;

/** Whether the error's stack proves that it has interrupted no code that keeps state for all clients. See ADR-0108. */
export function leavesSharedStateIntact(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const modules = interruptedBy(error);
  // A failed system call has no frame of Polymq, and may be the journal's.
  return modules.length > 0 && !modules.some(isShared) && hasHarmlessCauses(error, CAUSES_MAX);
}

function hasHarmlessCauses(error: Error, depthLeft: number): boolean {
  const causes: unknown[] = [
    error.cause,
    ...(error instanceof AggregateError ? (error.errors as unknown[]) : []),
  ];
  return causes.every(
    (cause) =>
      !(cause instanceof Error) ||
      (depthLeft > 0 && !interruptedBy(cause).some(isShared) && hasHarmlessCauses(cause, depthLeft - 1)),
  );
}

function interruptedBy(error: Error): readonly string[] {
  const modules = modulesOnStack(error);
  const caughtAt = modules.indexOf(CATCHER);
  if (caughtAt >= 0) modules.length = caughtAt + 1;
  if (!isRefusal(error)) return modules;
  const caller = modules.findIndex((module) => !/^(core|cluster)\//.test(module));
  return caller < 0 ? modules : modules.slice(caller);
}

/** The core throws such an error on purpose, to a caller that is meant to catch it. */
function isRefusal(error: Error): boolean {
  return error.name === 'BrokerError' && 'kind' in error && error.kind !== 'internal';
}

function isShared(module: string): boolean {
  return CONNECTOR_STORE.test(module) || SHARED_STATE.some((start) => module.startsWith(start));
}
