import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { useServer } from '../../../support/broker/server.ts';
import { BUILD_ENVIRONMENT } from '../../../support/deploy-files/testing-examples.ts';
import { goWithModulesOf } from '../../../support/harness/foreign.ts';
import { GO_PROGRAMS } from '../../../support/harness/sdks.ts';

const TIMEOUT_MS = 300_000;
const go = goWithModulesOf(GO_PROGRAMS.kafkaGo);
const kafka = { groupInitialRebalanceDelayMs: 0 };
const server = useServer({ connectors: ['kafka'], config: { connectors: { kafka } } });

it.skipIf(go === undefined)(
  "serves kafka-go's writer, groups, connections and admin client",
  { timeout: TIMEOUT_MS },
  async () => {
    const { stdout } = await promisify(execFile)(
      go ?? '',
      ['run', '.', `127.0.0.1:${server().address('kafka').port}`],
      {
        cwd: GO_PROGRAMS.kafkaGo,
        env: { ...process.env, ...BUILD_ENVIRONMENT, GOPROXY: 'off' },
        timeout: TIMEOUT_MS,
      },
    );
    expect(stdout.trim().split(/\r?\n/)).toEqual([
      ...['gzip', 'snappy', 'lz4', 'zstd'].map((codec, offset) => `group ${offset} key ${codec} header`),
      'connection plain 5',
      'committed 4',
      'security disabled true',
      'reassignments 0 <nil>',
      'quotas 0 <nil>',
    ]);
  },
);
