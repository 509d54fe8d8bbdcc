/* A broker that two teams share, and the rights of its users. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { RunningBroker } from '../../src/app/start.ts';
import { startServer } from '../support/broker/server.ts';
import { temporaryFolder } from '../support/harness/folder.ts';

/** `red` is the owner, and `blue` the other team. */
export type User = 'root' | 'red' | 'blue' | 'nobody';

const RIGHTS = ['read', 'write', 'manage'] as const;
const KINDS = ['Queues', 'EventsStore', 'Events', 'Commands', 'Queries'];

export interface Need {
  /** Each of them is enough. */
  readonly rights: readonly string[];
  readonly kinds: readonly string[];
  /** `*` matches any text. */
  readonly channel: string;
}

export const EVERYTHING: readonly Need[] = [{ rights: RIGHTS, kinds: KINDS, channel: '*' }];

export const passwordOf = (user: User): string => `password-of-${user}`;

/** Reads `RIGHT CHANNEL [KIND], …`. `read+write` needs both, `write|manage` one of them, and `any` and `all` stand for the three. */
export function parseNeeds(text: string): Need[] {
  return text
    .split(', ')
    .filter(Boolean)
    .flatMap((one) => {
      const [rights = '', channel = '', kind] = one.split(' ');
      const usualKind = /^(kafka\.|gcp\.(?!sub\.|snapshot\.))/.test(channel) ? 'EventsStore' : 'Queues';
      const kinds = channel === 'polymq.admin' ? KINDS : (kind ?? usualKind).split('|');
      const spelled = rights.replace('any', RIGHTS.join('|')).replace('all', RIGHTS.join('+'));
      return spelled.split('+').map((choice) => ({ rights: choice.split('|'), kinds, channel }));
    });
}

/** The other needs, and the missing one's neighbours: other rights, other kinds and a longer name. */
export function allBut(needs: readonly Need[], missing: Need): Need[] {
  const { rights, kinds, channel } = missing;
  return [
    ...needs.filter((need) => need !== missing),
    { rights: RIGHTS.filter((right) => !rights.includes(right)), kinds, channel },
    { rights: RIGHTS, kinds: KINDS.filter((kind) => !kinds.includes(kind)), channel },
    { rights: RIGHTS, kinds, channel: `${channel}-other` },
  ];
}

function policyText(needs: readonly Need[]): string {
  // A user without any right to a protocol is treated differently from one that lacks a particular right.
  const granted = [...needs, ...parseNeeds('read amqp.default.unused, read mqtt.unused')];
  return JSON.stringify(
    granted
      .filter(({ rights, kinds }) => rights.length > 0 && kinds.length > 0)
      .map(({ rights, kinds, channel }) => ({
        ClientID: 'red',
        Channel: channel.replace(/[.+$]/g, '\\$&').replaceAll('*', '.*'),
        ...Object.fromEntries(kinds.map((kind) => [kind, true])),
        Read: rights.includes('read'),
        Write: rights.includes('write'),
        Manage: rights.includes('manage'),
      })),
  );
}

const PREFIXES = [
  '',
  'sqs.',
  'sns.',
  'eventbridge.',
  'eventbridge.~connection.',
  'eventbridge.~api-destination.',
  'scheduler.',
  'gcp.',
  'gcp.sub.',
  'gcp.snapshot.',
  'gcp.schema.',
  'amqp.default.',
  'kafka.',
  'kafka.~group.',
  'kafka.~transaction.',
  'kafka.~subject.',
  'servicebus.',
  'servicebus.*/subscriptions/',
  'mqtt.',
  'mqtt.~session.',
  'mqtt.~share.',
];
const OF_BLUE = PREFIXES.map((prefix) => `${prefix}blue*`);
const TEMPORARY_QUEUES = ['amqp.default.amq.gen-*', 'amqp.default.stomp-subscription-*'];
/** The final letter keeps a right to a Service Bus topic from covering its subscriptions. */
const SHARED = ['sns', 'eventbridge', 'gcp', 'amqp.default', 'kafka', 'servicebus', 'mqtt'].map(
  (prefix) => `${prefix}.shared*s`,
);

const USERS = [
  { name: 'root' as const, admin: true },
  { name: 'red' as const },
  {
    name: 'blue' as const,
    read: [...OF_BLUE, ...TEMPORARY_QUEUES, ...SHARED],
    write: [...OF_BLUE, ...TEMPORARY_QUEUES, 'eventbridge.shared*'],
    manage: [...OF_BLUE, 'scheduler.shared*'],
  },
  { name: 'nobody' as const },
].map((user) => ({ ...user, password: passwordOf(user.name) }));

export interface SharedBroker {
  readonly running: RunningBroker;
  /** A server of this test, for everything that needs a URL to call. */
  readonly hookUrl: string;
  /** Replaces the owner's rights. */
  grant(needs: readonly Need[]): void;
  stop(): Promise<void>;
}

export async function startSharedBroker(): Promise<SharedBroker> {
  const folder = temporaryFolder();
  const filePath = join(folder.path, 'policy.json');
  let granted = EVERYTHING;
  writeFileSync(filePath, policyText(granted));
  const hook = createServer((request, response) => request.resume().on('end', () => response.end()));
  await once(hook.listen(0, '127.0.0.1'), 'listening');
  const hookUrl = `http://127.0.0.1:${(hook.address() as AddressInfo).port}`;
  const running = await startServer({
    alone: true,
    config: {
      store: { sync: 'interval' },
      authentication: { users: USERS },
      authorization: { filePath, autoReload: 0 },
      trace: { enable: true, content: true },
      functions: [{ name: 'f', url: hookUrl }],
      testApi: { enable: true },
      connectors: {
        aws: { captureDeliveries: true, developerEndpoints: true },
        pubSub: { pushAllowHttp: true },
        amqp: { managementEnable: true, managementPort: 0 },
        kafka: { schemaRegistryPort: 0, groupInitialRebalanceDelayMs: 0 },
        ce: { timeoutSeconds: 1 },
        stomp: { enable: true },
        amqp10: { enable: true },
      },
    },
  });
  return {
    running,
    hookUrl,
    grant(needs) {
      if (needs === granted) return;
      granted = needs;
      writeFileSync(filePath, policyText(needs));
      running.reload();
    },
    async stop() {
      await running.stop(0);
      hook.close().closeAllConnections();
      folder.remove();
    },
  };
}
