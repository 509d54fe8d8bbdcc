import { expect, it } from 'vitest';
import { ROOT } from '../../base/stack-modules.ts';
import { BrokerError } from '../../core/errors.ts';
import { leavesSharedStateIntact } from './shared-state.ts';

const CATCHER = 'transport/net/connection-scope';
const SESSION = 'connectors/mqtt/connection/connection';
const QUEUES = 'core/queue/queue-service';

function thrownIn(modules: readonly string[], error: Error = new TypeError('broken')): Error {
  const frames = modules.map(
    (one) => `    at f (${one.startsWith('node:') ? one : `${ROOT.href}${one}.ts`}:1:1)`,
  );
  error.stack = [`${error.name}: ${error.message}`, ...frames].join('\n');
  return error;
}

const refusal = (): Error => new BrokerError('not-found', 'No such queue');
const wrapping = (cause: Error): Error => thrownIn([SESSION], new Error('failed', { cause }));

it.each([
  ['in a session', thrownIn([SESSION, 'node:events'])],
  ['in a helper that a session calls', thrownIn(['base/bytes', SESSION])],
  ['that is caught before it reaches the core', thrownIn([SESSION, CATCHER, QUEUES])],
  ['that is a refusal which a session has not caught', thrownIn([QUEUES, SESSION], refusal())],
  [
    'whose message looks like a frame',
    thrownIn([SESSION], new Error(`\n    at f (${ROOT.href}${QUEUES}.ts:1:1)`)),
  ],
  ['that a failed system call has caused', wrapping(thrownIn(['node:net']))],
])('contains an error %s', (_, error) => {
  expect(leavesSharedStateIntact(error)).toBe(true);
});

it.each([
  ['in the core', thrownIn([QUEUES, SESSION, CATCHER])],
  ['in the journal', thrownIn(['journal/disk/write/writer', SESSION])],
  ["in a connector's store", thrownIn(['connectors/mqtt/store/writer', SESSION])],
  ['in the cluster', thrownIn(['cluster/remote/link', SESSION])],
  ['in a callback of the core', thrownIn([SESSION, QUEUES, SESSION])],
  ['that is a refusal within a callback of the core', thrownIn([QUEUES, SESSION, QUEUES], refusal())],
  ['that is a refusal which the core itself has not caught', thrownIn([QUEUES], refusal())],
  ['that the journal has reported as a refusal', thrownIn(['journal/disk/write/writer', SESSION], refusal())],
  ['that the core calls internal', thrownIn([QUEUES, SESSION], new BrokerError('internal', 'broken'))],
  ['that an error in the core has caused', wrapping(wrapping(thrownIn([QUEUES])))],
  [
    'among several, one of them in the core',
    thrownIn([SESSION], new AggregateError([thrownIn([QUEUES])], 'all')),
  ],
  ['of a system call', thrownIn(['node:fs'])],
  ['in a chunk that cannot be read', thrownIn(['bundle/missing', SESSION])],
  ['whose stack is cut short', thrownIn(Array.from({ length: Error.stackTraceLimit }, () => SESSION))],
  ['that has no stack', 'broken'],
])('does not contain an error %s', (_, error) => {
  expect(leavesSharedStateIntact(error)).toBe(false);
});
