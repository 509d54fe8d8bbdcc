import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  logInWithPlain,
  logInWithScram,
  scramCredential,
} from '../../support/protocol-helpers/kafka-logins.ts';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import type { Server, Session, View } from '../suite.ts';
import { GUESTS, USERS, type Step } from './generate.ts';
import { NAMES, REQUESTS, shareGroupOf } from './requests.ts';

export const PASSWORD = 'the-password';
const EVERY_ACL = {
  resourceTypeFilter: 1,
  resourceNameFilter: null,
  patternTypeFilter: 1,
  principalFilter: null,
  hostFilter: null,
  operation: 1,
  permissionType: 1,
};
const MARKER = 'marker';
const timeoutMs = 30_000;
const NAME_FIELD = /^(name|groupId|transactionalId|resourceName)$/;

/** The last script of each server. ACLs belong to the whole broker, so scripts take turns. */
const turns = new WeakMap<Server, Promise<void>>();

async function until(what: string, isDone: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  while (!(await isDone())) {
    if (performance.now() > deadline) throw new Error(`Timed out while waiting for ${what}`);
    await sleep(2);
  }
}

/** The errors, the authorized operations and the well-known names in a response. */
function verdictsIn(value: unknown, path = ''): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => verdictsIn(item, path));
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return [];
  const fields: [string, unknown][] = Object.entries(value);
  const name = fields.find(([key]) => NAME_FIELD.test(key))?.[1];
  const isKnown = NAMES.includes(name as string);
  const here = isKnown ? `${path}[${name as string}]` : path;
  return fields.flatMap(([key, field]) => {
    const isShown = /errorCode$/i.test(key)
      ? field !== 0
      : /operations$/i.test(key)
        ? isKnown || name === undefined
        : NAME_FIELD.test(key) && isKnown;
    return isShown ? `${here}.${key} ${String(field)}` : verdictsIn(field, `${here}.${key}`);
  });
}

/** A whole response, without its messages and with its unordered lists sorted. */
function contentOf(value: unknown, isOrdered = false): string {
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  if (Array.isArray(value)) {
    const items = (value as { resourceName?: string }[])
      .filter((item) => !item.resourceName?.startsWith(MARKER))
      .map((item) => contentOf(item));
    return `[${(isOrdered ? items : items.sort()).join(', ')}]`;
  }
  const fields = Object.entries(value).filter(([key]) => key !== 'errorMessage' && key !== 'throttleTimeMs');
  return `{${fields.map(([key, field]) => `${key} ${contentOf(field, key === 'filterResults')}`).join(' ')}}`;
}

export class AclSession implements Session<Step> {
  readonly #server: Server;
  readonly #run: string;
  readonly #wires = new Map<string, KafkaWireClient>();
  readonly #topicIds = new Map<string | null, string>();
  #endTurn = (): void => undefined;
  #serial = 0;
  #seen: string[] = [];

  constructor(server: Server, run: string) {
    this.#server = server;
    this.#run = run;
  }

  get #admin(): KafkaWireClient {
    return this.#wires.get('admin')!;
  }

  async open(): Promise<this> {
    const previous = turns.get(this.#server);
    turns.set(this.#server, new Promise((resolve) => (this.#endTurn = resolve)));
    await previous;
    await logInWithPlain(await this.#connect('admin'), 'admin', PASSWORD);
    if (previous === undefined) await this.#setUp();
    for (const user of USERS) await logInWithScram(await this.#connect(user), user, PASSWORD);
    for (const { name, topicId } of (await this.#admin.call('Metadata', 12, { topics: null })).topics)
      this.#topicIds.set(name, topicId);
    return this;
  }

  async perform(step: Step): Promise<void> {
    if (step.do !== 'request') {
      this.#seen = [contentOf(await this.#administer(step), step.do === 'create-acls')];
      if (/^(create|delete|alter)/.test(step.do)) await this.#settle();
      return;
    }
    const { name, id } = step;
    const fresh = `${name}-${this.#run}${this.#serial++}`;
    const target = {
      wire: this.#wires.get(step.as)!,
      name,
      id,
      fresh,
      topicId: this.#topicIds.get(name)!,
      create: () => this.#createTopic(fresh),
    };
    this.#seen = verdictsIn(await REQUESTS[step.request](target)).sort();
  }

  async observe(): Promise<View> {
    return { response: this.#seen };
  }

  async drain(): Promise<never[]> {
    return [];
  }

  async close(): Promise<void> {
    const admin = this.#admin;
    try {
      const { topics } = await admin.call('Metadata', 12, { topics: null });
      await admin.call('DeleteTopics', 5, {
        topicNames: topics.map(({ name }) => name!).filter((name) => name.includes('-run')),
        timeoutMs,
      });
      await admin.call('DeleteAcls', 3, { filters: [EVERY_ACL] });
      for (const mechanism of [1, 2])
        await admin.call('AlterUserScramCredentials', 0, {
          deletions: GUESTS.map((name) => ({ name, mechanism })),
        });
      const { entries } = await admin.call('DescribeClientQuotas', 1, {});
      await admin.call('AlterClientQuotas', 1, {
        entries: entries!.map(({ entity, values }) => ({
          entity,
          ops: values.map(({ key }) => ({ key, remove: true })),
        })),
      });
      await this.#settle();
    } finally {
      await Promise.all([...this.#wires.values()].map((wire) => wire.close()));
      this.#endTurn();
    }
  }

  async #administer(step: Exclude<Step, { do: 'request' }>): Promise<unknown> {
    const wire = this.#wires.get(step.as)!;
    switch (step.do) {
      case 'create-acls':
        return (await wire.call('CreateAcls', 3, { creations: step.acls })).results;
      case 'delete-acls':
        return wire.call('DeleteAcls', 3, { filters: step.filters });
      case 'describe-acls':
        return wire.call('DescribeAcls', 3, step.filter);
      case 'alter-users':
        return wire.call('AlterUserScramCredentials', 0, {
          deletions: step.credentials.filter(({ iterations }) => iterations === undefined),
          upsertions: step.credentials.flatMap((one) =>
            one.iterations === undefined
              ? []
              : { ...scramCredential(one.name, PASSWORD, one.iterations), ...one },
          ),
        });
      case 'describe-users': {
        const { errorCode, results } = await wire.call('DescribeUserScramCredentials', 0, {
          users: GUESTS.map((name) => ({ name })),
        });
        return errorCode === 0 ? results : errorCode;
      }
      case 'log-in':
        return (await logInWithScram(await this.#connect(step.as), step.as, PASSWORD)).errorCode;
      case 'alter-quotas':
        return wire.call('AlterClientQuotas', 1, step.request);
      case 'describe-quotas':
        return wire.call('DescribeClientQuotas', 1, step.request);
    }
  }

  /** Each user reaches another node of a cluster. */
  async #connect(user: string): Promise<KafkaWireClient> {
    const { endpoints } = this.#server;
    await this.#wires.get(user)?.close();
    const endpoint = endpoints[this.#wires.size % endpoints.length]!;
    // The ACLs name this address.
    const localAddress = '127.0.0.1';
    const wire = new KafkaWireClient(
      connect({
        host: endpoint.host ?? localAddress,
        port: endpoint.port('kafka'),
        localAddress,
        noDelay: true,
      }),
    );
    this.#wires.set(user, wire);
    return wire;
  }

  async #createTopic(name: string): Promise<string> {
    const { topics } = await this.#admin.call('CreateTopics', 7, {
      topics: [{ name, numPartitions: 1, replicationFactor: 1 }],
      timeoutMs,
    });
    return topics[0]!.topicId;
  }

  async #setUp(): Promise<void> {
    const admin = this.#admin;
    const succeed = (call: () => Promise<object>) =>
      until('a coordinator', async () => !/errorCode/.test(verdictsIn(await call()).join()));
    await admin.call('AlterUserScramCredentials', 0, {
      upsertions: USERS.map((name) => scramCredential(name, PASSWORD)),
    });
    for (const name of NAMES) await this.#createTopic(name);
    for (const keyType of [0, 1])
      await succeed(() => admin.call('FindCoordinator', 3, { key: 'a', keyType }));
    for (const id of NAMES) {
      const topics = NAMES.map((topicName) => ({ topicName, partitions: [{}] }));
      await succeed(() => admin.call('AlterShareGroupOffsets', 0, { groupId: shareGroupOf(id), topics }));
      await succeed(() =>
        admin.call('OffsetCommit', 8, {
          groupId: id,
          topics: NAMES.map((name) => ({ name, partitions: [{}] })),
        }),
      );
      await succeed(() =>
        admin.call('InitProducerId', 4, { transactionalId: id, transactionTimeoutMs: timeoutMs }),
      );
    }
    await this.#settle();
  }

  /** Kafka's broker applies changes in order, some time after its controller has confirmed them. So this waits for one more. */
  async #settle(): Promise<void> {
    const resourceName = `${MARKER}-${this.#run}${this.#serial++}`;
    await this.#admin.call('CreateAcls', 3, {
      creations: [
        {
          resourceType: 6,
          resourceName,
          principal: 'User:nobody',
          host: '*',
          operation: 8,
          permissionType: 3,
        },
      ],
    });
    const filter = { ...EVERY_ACL, resourceNameFilter: resourceName };
    await until(
      'an ACL',
      async () => (await this.#admin.call('DescribeAcls', 3, filter)).resources.length > 0,
    );
  }
}
