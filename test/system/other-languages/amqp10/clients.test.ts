import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { useServer } from '../../../support/broker/server.ts';
import { BUILD_ENVIRONMENT } from '../../../support/deploy-files/testing-examples.ts';
import { goWithModulesOf, javaWithAmqp10, pythonWithSdk } from '../../../support/harness/foreign.ts';
import { AMQP10_JARS, GO_PROGRAMS, PYTHON_SDKS } from '../../../support/harness/sdks.ts';

/*
 * Each of RabbitMQ's clients binds a quorum queue and a stream to an exchange, sends two messages and an unroutable one, receives them
 * from the queue, reads the stream from its second message, and prints what it sees.
 */
const LIFE = [
  'sent accepted',
  'sent accepted',
  'unroutable released',
  'received one red',
  'received two red',
  'stream two 1',
  'left 0',
];
const TIMEOUT_MS = 300_000;
const java = (file: string) => ({
  found: javaWithAmqp10(),
  cwd: AMQP10_JARS.project,
  args: ['-XX:TieredStopAtLevel=1', '--class-path', join(AMQP10_JARS.jars, '*'), file],
});
const LOGIN = 'guest:guest@';

const CLIENTS = [
  { name: "RabbitMQ's client for Java", ...java('Life.java'), login: LOGIN, lines: [...LIFE, 'reply pong'] },
  {
    name: "RabbitMQ's client for Python",
    found: pythonWithSdk(PYTHON_SDKS.amqp10),
    cwd: join(import.meta.dirname, 'python'),
    args: ['life.py'],
    login: LOGIN,
    lines: LIFE,
  },
  {
    name: "RabbitMQ's client for Go",
    found: goWithModulesOf(GO_PROGRAMS.amqp10),
    cwd: GO_PROGRAMS.amqp10,
    args: ['run', '.'],
    login: LOGIN,
    lines: LIFE,
  },
  {
    name: 'Qpid JMS',
    ...java('Jms.java'),
    login: '',
    lines: ['empty null', 'text ping 3', 'map 42 true', 'selected size-2'],
  },
];

describe('AMQP 1.0 on a port with all three dialects', () => {
  const server = useServer({
    connectors: ['native', 'amqp', 'service-bus'],
    config: { connectors: { amqp10: { enable: true } } },
  });

  for (const { name, found, cwd, args, login, lines } of CLIENTS) {
    it.skipIf(found === undefined)(`serves ${name}`, { timeout: TIMEOUT_MS }, async () => {
      const url = `amqp://${login}127.0.0.1:${server().address('amqp').port}`;
      const env = { ...process.env, ...BUILD_ENVIRONMENT };
      const { stdout } = await promisify(execFile)(found ?? '', [...args, url], {
        cwd,
        env,
        timeout: TIMEOUT_MS,
      });
      expect(stdout.trim().split(/\r?\n/)).toEqual(lines);
    });
  }
});
