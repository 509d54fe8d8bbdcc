import { execFile } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { channelName } from '../../../../src/core/channel-name.ts';
import { pythonWithSdk } from '../../../support/harness/foreign.ts';
import { PYTHON_SDKS } from '../../../support/harness/sdks.ts';
import { startNativeServer } from '../../../clients/native/native-server.ts';

const scenario = fileURLToPath(new URL('../../../clients/native/foreign/scenario.py', import.meta.url));
const python = pythonWithSdk(PYTHON_SDKS.kubemq);

describe.skipIf(python === undefined)('the Python SDK', () => {
  it('manages channels, sends, subscribes, asks, answers and polls', async () => {
    const server = await startNativeServer();
    const seen = await new Promise<string>((resolve, reject) => {
      const child = execFile(
        python ?? '',
        [scenario, server.address],
        { timeout: 90_000 },
        (error, out, errors) => {
          if (error === null) resolve(out);
          else reject(new Error(`${error.message}\n${errors}`));
        },
      );
      createInterface(child.stdout as Readable).on('line', (line) => {
        if (line === 'subscribers?') child.stdin?.write(`${server.broker.live.stats().subscribers}\n`);
        if (line === 'ready?')
          child.stdin?.write(`${server.broker.queueStats(channelName('jobs'))?.ready ?? 0}\n`);
      });
    }).finally(() => server.stop());
    const channels = ['events', 'events_store', 'commands', 'queries', 'queues'];
    expect(JSON.parse(seen.trim().split('\n').at(-1) ?? '')).toEqual({
      version: expect.stringMatching(/^3\./) as string,
      channels: channels.map((kind) => [true, [`python.${kind}`], true]),
      event: [['e.1', 'x', 'm', 'b']],
      stored: [
        [1, '1'],
        [2, '2'],
      ],
      command: [false, 'no'],
      query: ['X', 'X'],
      poll: [
        ['1', 1],
        ['2', 1],
      ],
      rest: [
        ['3', 1],
        ['2', 2],
      ],
    });
  });
});
