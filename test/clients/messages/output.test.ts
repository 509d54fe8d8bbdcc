import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import type { Terminal } from '../../../src/app/cli/terminal/output.ts';
import { runProgram } from '../../../src/app/cli/program.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { runCli } from '../../support/broker/cli.ts';
import { urlOf } from '../../support/broker/server.ts';
import { useObservedServer } from '../events/observed-server.ts';

const o = useObservedServer();

/** Runs a command whose output fails with `code` after `writesMax` writes. */
async function failing(line: string, writesMax: number, code: string, more: Partial<Terminal> = {}) {
  let [writes, error] = [0, ''];
  const exit = await runProgram(line.split(' '), {
    environment: { POLYMQ_API: urlOf(o.running, 'api') },
    out: () => writes++,
    flush: () =>
      Promise.resolve(writes > writesMax ? Object.assign(new Error('failed'), { code }) : undefined),
    error: (text) => (error += text),
    input: () => Readable.from([]),
    clock: new SystemClock(),
    ...more,
  });
  return { exit, error };
}

const fill = (queue: string) => runCli(o.running, ['send', queue, '--lines'], '1\n2\n3\n4\n5');
const left = async (queue: string): Promise<string[]> =>
  (await o.running.broker.peek(channelName(queue), 9)).map(
    ({ message, receiveCount }) => `${Buffer.from(message.body).toString()}:${receiveCount}`,
  );

describe('receive', () => {
  it.each([
    { queue: 'full', format: '', code: 'ENOSPC', exit: 1 },
    { queue: 'full-json', format: ' --json', code: 'ENOSPC', exit: 1 },
    { queue: 'closed', format: '', code: 'EPIPE', exit: 0 },
    { queue: 'blocked', format: '', code: 'EINTR', exit: 130 },
  ])('leaves what it could not write in the queue: $queue', async ({ queue, format, code, exit }) => {
    const error = exit === 1 ? 'polymq: Cannot write to standard output: failed (ENOSPC)\n' : '';
    await fill(queue);
    const result = await failing(`receive ${queue} -n 5${format}`, 2, code, { outIsPipe: code !== 'ENOSPC' });
    expect(result).toEqual({ exit, error });
    expect(await left(queue)).toEqual(['3:0', '4:0', '5:0']);
    expect(o.running.broker.queueStats(channelName(queue))?.inFlight).toBe(0);
  });

  it('stops at Ctrl-C, and releases the rest', async () => {
    await fill('stopped');
    const stop = new AbortController();
    const more = { out: () => stop.abort(), interruption: () => stop.signal };
    expect((await failing('receive stopped -n 5', 9, '', more)).exit).toBe(130);
    expect(await left('stopped')).toEqual(['2:0', '3:0', '4:0', '5:0']);
  });

  it('keeps the order of a FIFO group', async () => {
    await o.sdk.queues.create({ FifoQueue: 'true', ContentBasedDeduplication: 'true' }, 'steps');
    await runCli(o.running, ['send', 'sqs.steps.fifo', '--lines', '--group', 'g'], '1\n2\n3');
    await failing('receive sqs.steps.fifo -n 3', 1, 'EPIPE', { outIsPipe: true });
    expect((await runCli(o.running, ['receive', 'sqs.steps.fifo', '-n', '9'])).out).toBe('2\n3\n');
  });

  it('cannot settle the message of another queue', async () => {
    await fill('mine');
    const { messages } = await o.post<{ messages: { receipt: string }[] }>('/queues/mine/receive', {
      leaseMs: 60_000,
    });
    const body = { action: 'ack', receipts: messages.map(({ receipt }) => receipt) };
    expect(await o.post('/queues/full/settle', body)).toMatchObject({ error: 'invalid-argument' });
    expect(await o.post('/queues/mine/settle', body)).toEqual({ refused: [] });
    expect(await o.post('/queues/mine/settle', body)).toEqual({ refused: body.receipts });
  });
});

it.each([
  '--help',
  // These settings cause no warning.
  'config --host 127.0.0.1 --grpc-enable',
  'queues list',
  'peek any',
  'search any --json',
  'send any hi',
  'tail log --follow',
])('%s fails on a full disk, and ends quietly on a closed pipe', async (line) => {
  await fill('any');
  await runCli(o.running, ['send', 'log', 'hi', '--to', 'log']);
  expect(await failing(line, 0, 'ENOSPC')).toEqual({
    exit: 1,
    error: expect.stringContaining('ENOSPC') as string,
  });
  expect(await failing(line, 0, 'EPIPE')).toEqual({ exit: 0, error: '' });
});
