import { once } from 'node:events';
import { describe, expect, it, onTestFinished } from 'vitest';
import { BrokerError } from '../../../src/core/errors.ts';
import { createLog } from '../../../src/ops/logging.ts';
import { startServer } from '../broker/server.ts';
import { allowInternalErrors, takeInternalErrors, watchOutput } from './internal-errors.ts';
import { BrokerNode } from '../deployments/deployment.ts';

async function provoke(text: string): Promise<void> {
  const running = await startServer({ connectors: [], config: { store: { engine: 'memory' } } });
  onTestFinished(() => running.stop(0));
  running.broker.registry.watch('planted', () => {
    throw new TypeError(text);
  });
  await running.broker.change([{ do: 'put', kind: 'planted', key: 'one', value: 1 }]);
}

function lineOf(format: 'json' | 'pretty', message: string, error: Error): string {
  let line = '';
  const log = createLog({ level: 'info', format }, { write: (text) => (line = text), terminal: false });
  log.child({ component: 'test' }).error(message, { error });
  return line.split('\n')[0]!;
}

describe('an internal error', () => {
  it('is found in a broker of this process', async () => {
    await provoke('a defect');
    expect(takeInternalErrors()).toEqual([expect.stringContaining('TypeError: a defect')]);
  });

  it.fails('fails a test that asserts nothing', () => provoke('a defect'));

  it('does not fail a test that allows it', () => {
    allowInternalErrors(/an allowed defect/);
    return provoke('an allowed defect');
  });

  it.for(['json', 'pretty'] as const)('is found in the %s output of a process', async (format) => {
    const line = lineOf(format, 'Internal error in a route', new TypeError('a defect'));
    const node = new BrokerNode('node', '', [process.execPath, '-p', JSON.stringify(line)], {});
    node.start();
    await once(node, 'line');
    await node.end();
    expect(takeInternalErrors()).toEqual([expect.stringContaining('Internal error in a route')]);
  });

  it('is neither an outage nor another line of the level error', () => {
    watchOutput(lineOf('json', 'Internal error in a route', new BrokerError('unavailable', 'No leader')));
    watchOutput(lineOf('json', 'The store has failed', new Error('EIO')));
    expect(takeInternalErrors()).toEqual([]);
  });
});
