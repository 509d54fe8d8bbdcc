import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';
import { startServer, urlOf } from '../../../support/broker/server.ts';
import { BUILD_ENVIRONMENT } from '../../../support/deploy-files/testing-examples.ts';
import { createLocalCertificate, writePems } from '../../../support/harness/certificates.ts';
import { temporaryFolder } from '../../../support/harness/folder.ts';
import { goWithModulesOf, javaWithServiceBus, pythonWithSdk } from '../../../support/harness/foreign.ts';
import { GO_PROGRAMS, PYTHON_SDKS, SERVICE_BUS_JARS } from '../../../support/harness/sdks.ts';

/*
 * Each SDK has a program that takes the same steps, and prints one line for each: its name and what it saw. The programs create their
 * entities with the SDK's administration client.
 */
const run = promisify(execFile);
const TIMEOUT_MS = 300_000;

const TITLES = {
  batch: 'sends a message and a batch, peeks, receives and completes',
  settle: 'abandons, renews, defers and dead-letters, and then receives and deletes',
  sessions: 'takes the next session, and finds its state and its remaining message again',
  rules: 'filters a subscription with a rule that has an action',
  ruleManager: 'manages rules over AMQP',
  administration: 'updates, reads, lists and deletes a queue',
  transports: "connects with TLS, on AMQP's ports and through a WebSocket",
  refusals:
    'tells a missing and a disabled queue, a large message, a wrong key, a missing right and a locked session apart',
  asynchronous: 'sends and receives with the asynchronous client',
  processors: 'runs a processor and a session processor',
  transactions: 'rolls back and commits, and schedules in a transaction',
  sessionTransactions: 'rolls back and commits in a session',
  acrossEntities: 'rolls back and commits across entities',
  time: 'schedules and cancels, and loses a lock that has expired',
} as const;
type StepName = keyof typeof TITLES;

const COMMON = {
  batch: 'first 7 a1 b2 c3 0',
  settle: '1 deferred a why how',
  sessions: 'one state b',
  rules: 'over:count > 5 9 L',
  transports: 'tls shared-tls shared-plain websocket',
};

interface Sdk {
  readonly name: string;
  readonly found: string | undefined;
  readonly cwd: string;
  readonly args: readonly string[];
  readonly expected: Partial<Record<StepName, string>>;
}

const SDKS: readonly Sdk[] = [
  {
    name: 'Python',
    found: pythonWithSdk(PYTHON_SDKS.serviceBus),
    cwd: join(import.meta.dirname, 'python'),
    args: ['steps.py'],
    expected: {
      ...COMMON,
      administration: '4 2 1 ResourceExistsError ResourceNotFoundError',
      // Microsoft's own tests expect the first of these from Azure for a missing queue.
      refusals:
        'ServiceBusAuthenticationError MessagingEntityDisabledError MessageSizeExceededError ServiceBusAuthenticationError ' +
        'ServiceBusAuthorizationError SessionCannotBeLockedError MessageNotFoundError',
      asynchronous: 'a',
      time: 'scheduled b MessageLockLostError',
    },
  },
  {
    name: 'Go',
    found: goWithModulesOf(GO_PROGRAMS.serviceBus),
    cwd: GO_PROGRAMS.serviceBus,
    args: ['run', '.'],
    expected: {
      ...COMMON,
      administration: '4 2 1 409 <nil>',
      refusals:
        'notfound com.microsoft:entity-disabled too-large unauthorized unauthorized com.microsoft:session-cannot-be-locked',
      time: 'scheduled b locklost',
    },
  },
  {
    name: 'Java',
    found: javaWithServiceBus(),
    cwd: SERVICE_BUS_JARS.project,
    args: ['--class-path', join(SERVICE_BUS_JARS.jars, '*'), 'Steps.java'],
    expected: {
      ...COMMON,
      ruleManager: COMMON.rules,
      administration: '4 2 1 ResourceExistsException false',
      refusals:
        'MESSAGING_ENTITY_NOT_FOUND MESSAGING_ENTITY_DISABLED MESSAGE_SIZE_EXCEEDED UNAUTHORIZED UNAUTHORIZED ' +
        'SESSION_CANNOT_BE_LOCKED',
      processors: 'a0 a1 b0 a0 a1 b0',
      transactions: '2 3 4 3',
      sessionTransactions: '2 3',
      acrossEntities: '2+0 1+2',
      time: 'scheduled b MESSAGE_LOCK_LOST',
    },
  },
];

/** Runs the SDK's program against a broker of its own, and resolves with what it saw at each step. */
async function takeSteps({ found = '', cwd, args }: Sdk): Promise<Map<string, string>> {
  const { authority, certificate, key } = await createLocalCertificate();
  const keys = [
    { name: 'root', key: 'secret' },
    { name: 'listener', key: 'secret', rights: ['Listen' as const] },
  ];
  const running = await startServer({
    connectors: ['service-bus', 'amqp'],
    // A cluster has no test clock.
    alone: true,
    config: {
      testApi: { enable: true },
      security: { certData: certificate, keyData: key, allowPlain: true },
      connectors: { serviceBus: { keys }, amqp: { tlsPort: 0 } },
    },
  });
  const folder = temporaryFolder();
  try {
    const env = {
      ...process.env,
      ...BUILD_ENVIRONMENT,
      GOPROXY: 'off',
      CA_FILE: writePems(folder.path, { ca: authority }).ca,
      CLOCK_URL: `${urlOf(running, 'api')}/api/v1/test/clock`,
      PORT: String(running.address('service-bus').port),
      AMQP_PORT: String(running.address('amqp').port),
      AMQP_TLS_PORT: String(running.address('amqps').port),
    };
    const { stdout } = await run(found, args, { cwd, env, timeout: TIMEOUT_MS });
    return new Map([...stdout.matchAll(/^(\w+): (.*)$/gm)].map(([, step, seen]) => [step!, seen!]));
  } finally {
    await running.stop();
    folder.remove();
  }
}

for (const sdk of SDKS)
  describe.skipIf(sdk.found === undefined)(`the Service Bus SDK for ${sdk.name}`, () => {
    let seen: Map<string, string>;
    beforeAll(async () => {
      seen = await takeSteps(sdk);
    }, TIMEOUT_MS);

    for (const [step, expected] of Object.entries(sdk.expected))
      it(TITLES[step as StepName], () => {
        expect(seen.get(step)).toBe(expected);
      });
  });
