import { unescape } from 'node:querystring';
import { setTimeout } from 'node:timers/promises';
import * as v from 'valibot';
import { keepingNumbers } from '../../../../base/exact-json.js';
import { isObject, tryParseJson } from '../../../../base/json.js';
import { BrokerError, invalidArgument } from '../../../../core/errors.js';
import type { Environment } from '../../../../input/files/variables.js';
import type { Table } from '../../../../input/schemas/read.js';
import { reasonOf } from '../../shovels/session.js';
import { parseUri, type RemoteBroker } from '../../shovels/uri.js';
import { MIGRATION_LIMITS } from '../limits.js';
import { keyOf, type QueueName } from '../steps.js';
import { SHOVEL_COMPONENT } from '../../model/shovels.js';

const NAMED = { vhost: v.string(), name: v.string() };
const text = v.fallback(v.string(), '');
/** RabbitMQ has no count for a stream, or for a queue that is down. */
const count = v.fallback(v.optional(v.number()), undefined);

const table = v.fallback(v.record(v.string(), v.unknown()), {});

/** Absent if RabbitMQ does not say, and null or empty for none. */
const policyName = v.fallback(v.nullish(v.string()), undefined);
const flag = v.nullish(v.boolean(), false);

const overview = v.object({
  rabbitmq_version: v.string(),
  cluster_name: text,
  listeners: v.optional(v.array(v.object({ protocol: v.string(), port: v.number() })), []),
});
const queue = v.object({
  ...NAMED,
  type: v.optional(v.string(), 'classic'),
  exclusive: flag,
  auto_delete: flag,
  arguments: table,
  messages: count,
  messages_unacknowledged: count,
  consumers: count,
  delivery_limit: count,
  policy: policyName,
  operator_policy: policyName,
});
const statistics = v.object({
  ...NAMED,
  policy: policyName,
  operator_policy: policyName,
  message_stats: v.fallback(
    v.optional(v.object({ get: count, get_no_ack: count, get_empty: count })),
    undefined,
  ),
});
const exchange = v.object({
  ...NAMED,
  type: text,
  durable: flag,
  auto_delete: flag,
  internal: flag,
  arguments: table,
  policy: policyName,
});
const node = v.object({ name: text, enabled_plugins: v.optional(v.array(v.string())) });
const attempts = v.object({ protocol: text, auth_attempts_succeeded: v.number() });
const session = v.object({
  incoming_links: v.array(v.object({ target_address: text })),
  outgoing_links: v.array(v.object({ queue_name: text })),
});
const policy = v.object({
  name: text,
  pattern: text,
  'apply-to': text,
  priority: v.number(),
  definition: table,
});
const binding = v.object({
  vhost: text,
  source: text,
  destination: text,
  destination_type: text,
  routing_key: text,
  arguments: table,
});
const connection = v.object({
  user: text,
  vhost: text,
  name: text,
  protocol: text,
  auth_mechanism: text,
  client_properties: v.fallback(v.object({ connection_name: text }), { connection_name: '' }),
});

export type SourceQueue = v.InferOutput<typeof queue>;
export type SourcePolicy = v.InferOutput<typeof policy>;
export type QueueStatistics = v.InferOutput<typeof statistics>;
export type SourceExchange = v.InferOutput<typeof exchange>;
export type SourceNode = v.InferOutput<typeof node>;
export type SourceConnection = v.InferOutput<typeof connection>;
export type Overview = v.InferOutput<typeof overview>;

/** Calls RabbitMQ's management API. No error quotes what the user gave, because a password can be anywhere in a malformed URL. */
export class SourceApi {
  /** The URL without credentials. */
  readonly shown: string;
  readonly #url: URL;
  readonly #login: Pick<RemoteBroker, 'user' | 'password'>;

  constructor(given: string, environment: Environment) {
    if (!/^https?:\/\/[^/?#\\]+@[^@]+$/i.test(given) || !URL.canParse(given))
      throw invalidArgument(
        "Write RabbitMQ's address as http[s]://user[:password]@host:15672, and percent-encode the user and the password.",
      );
    const url = new URL(given);
    const password = unescape(url.password) || environment['RABBITMQ_PASSWORD'];
    if (!password) throw invalidArgument("Give RabbitMQ's password in the URL or in RABBITMQ_PASSWORD.");
    this.#url = url;
    this.#login = { user: unescape(url.username), password };
    this.shown = url.origin + url.pathname.replace(/(\/api)?\/?$/, '');
  }

  /** `uri` is the value of `--amqp`. What it leaves out of the login comes from the management API's. */
  amqpAddress(uri: string | undefined, { listeners }: Overview): RemoteBroker {
    const remote = readAmqpUri(uri ?? this.#defaultUri(listeners));
    const [, user, password] = /\/\/([^:@]*)(:.*)?@/.exec(uri ?? '') ?? [];
    return {
      ...remote,
      ...(user === undefined && { user: this.#login.user }),
      ...(password === undefined && { password: this.#login.password }),
    };
  }

  overview(): Promise<Overview> {
    return this.#get('overview', overview);
  }

  definitions(): Promise<Table> {
    return this.#get('definitions', v.custom<Table>(isObject));
  }

  /** Unlike the cluster's name, this never changes. */
  async clusterId(): Promise<string | undefined> {
    const all = await this.#get('global-parameters', v.array(v.object({ name: text, value: text })));
    return all.find(({ name }) => name === 'internal_cluster_id')?.value;
  }

  /** With these parameters, RabbitMQ asks its classic queues instead of its statistics, which can be seconds old. */
  queues(): Promise<readonly SourceQueue[]> {
    return this.#get('queues?disable_stats=true&enable_queue_totals=true', v.array(queue));
  }

  /** By `keyOf`. They can be seconds old. */
  async queueStatistics(): Promise<ReadonlyMap<string, QueueStatistics>> {
    const columns = Object.keys(statistics.entries).join();
    const all = await this.#get(`queues?columns=${columns}`, v.array(statistics));
    return new Map(all.map((one) => [keyOf(one), one]));
  }

  async vhosts(): Promise<readonly string[]> {
    return (await this.#get('vhosts?disable_stats=true', v.array(v.object({ name: text })))).map(
      ({ name }) => name,
    );
  }

  exchanges(): Promise<readonly SourceExchange[]> {
    return this.#get('exchanges?disable_stats=true', v.array(exchange));
  }

  async shovels(): Promise<readonly (QueueName & { readonly value: Table })[]> {
    const all = await this.#get('parameters', v.array(v.object({ ...NAMED, component: text, value: table })));
    return all.filter(({ component }) => component === SHOVEL_COMPONENT);
  }

  nodes(): Promise<readonly SourceNode[]> {
    return this.#get('nodes', v.array(node));
  }

  /** How many clients have logged in over a protocol since the nodes started. Undefined if a node does not say. */
  async logins(nodes: readonly SourceNode[], protocol: string): Promise<number | undefined> {
    const ofNodes = nodes.map(({ name }) =>
      this.#get(`auth/attempts/${encodeURIComponent(name)}`, v.array(attempts)),
    );
    const all = await Promise.all(ofNodes).catch(() => undefined);
    return all
      ?.flat()
      .reduce((sum, one) => sum + (one.protocol === protocol ? one.auth_attempts_succeeded : 0), 0);
  }

  /** The addresses of an AMQP 1.0 connection's links. Undefined for another protocol, and before RabbitMQ 4.1. */
  async linkAddresses(name: string): Promise<readonly string[] | undefined> {
    const path = `connections/${encodeURIComponent(name)}/sessions`;
    const sessions = await this.#get(path, v.array(session)).catch(() => undefined);
    return sessions?.flatMap(({ incoming_links, outgoing_links }) => [
      ...incoming_links.map(({ target_address }) => target_address),
      ...outgoing_links.map(({ queue_name }) => `/queues/${encodeURIComponent(queue_name)}`),
    ]);
  }

  bindings(): Promise<readonly v.InferOutput<typeof binding>[]> {
    return this.#get('bindings', v.array(binding));
  }

  policies(vhost: string): Promise<readonly SourcePolicy[]> {
    return this.#get(`policies/${encodeURIComponent(vhost)}`, v.array(policy));
  }

  /** Without a value, it deletes the policy. */
  async setPolicy(vhost: string, name: string, value: Omit<SourcePolicy, 'name'> | undefined): Promise<void> {
    const url = `${this.shown}/api/policies/${encodeURIComponent(vhost)}/${name}`;
    try {
      const answer = await this.#fetch(
        url,
        value ? { method: 'PUT', body: JSON.stringify(value) } : { method: 'DELETE' },
      );
      const body = await answer.text();
      if (!answer.ok && (value !== undefined || answer.status !== 404))
        throw new Error(`HTTP ${answer.status} ${body}`);
    } catch (caught) {
      throw new BrokerError(
        'unavailable',
        `Cannot change ${url}: ${reasonOf((caught as Error).cause ?? caught)}`,
      );
    }
  }

  /** The number of messages that wait in delayed exchanges. */
  async delayedMessages(hasVhost: (vhost: string) => boolean): Promise<number> {
    const all = await this.#get(
      'exchanges?columns=vhost,messages_delayed',
      v.array(v.object({ vhost: text, messages_delayed: count })),
    );
    return all
      .filter(({ vhost }) => hasVhost(vhost))
      .reduce((sum, one) => sum + (one.messages_delayed ?? 0), 0);
  }

  /** A connection's details come from the statistics, so a new one has only its name, user and virtual host. */
  async connections(): Promise<readonly SourceConnection[]> {
    const known = new Map(
      (await this.#get('connections', v.array(connection))).map((one) => [one.name, one]),
    );
    return (await this.#get('connections?disable_stats=true', v.array(connection))).map(
      (one) => known.get(one.name) ?? one,
    );
  }

  /** A password that was given for HTTPS is not sent unencrypted. */
  #defaultUri(listeners: Overview['listeners']): string {
    const { protocol, hostname } = this.#url;
    const plain = protocol === 'http:' ? listeners.find((one) => one.protocol === 'amqp') : undefined;
    const listener = plain ?? listeners.find((one) => one.protocol === 'amqp/ssl');
    if (listener === undefined)
      throw invalidArgument(
        'RabbitMQ reports no suitable AMQP port. Check that the user is an administrator, or give the address with --amqp.',
      );
    return `${plain ? 'amqp' : 'amqps'}://${hostname}:${listener.port}`;
  }

  #fetch(url: string, request: RequestInit = {}): Promise<Response> {
    const { user, password } = this.#login;
    return fetch(url, {
      ...request,
      headers: {
        authorization: `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`,
        'content-type': 'application/json',
      },
      redirect: 'manual',
      signal: AbortSignal.timeout(MIGRATION_LIMITS.managementRequestMs),
    });
  }

  async #get<S extends v.GenericSchema>(path: string, schema: S): Promise<v.InferOutput<S>> {
    const { user } = this.#login;
    const url = `${this.shown}/api/${path}`;
    try {
      let answer = await this.#fetch(url);
      // RabbitMQ fails to make a list while a virtual host or a queue in it is being deleted.
      for (let attempt = 1; answer.status === 500 && attempt < MIGRATION_LIMITS.attempts; attempt++) {
        await Promise.all([answer.arrayBuffer(), setTimeout(MIGRATION_LIMITS.retryMs)]);
        answer = await this.#fetch(url);
      }
      const body = await answer.text();
      if (answer.status === 401)
        throw new Error(`the password of '${user}' is wrong, or that user is no administrator`);
      const json = tryParseJson(body);
      const read = v.safeParse(schema, isObject(json) ? keepingNumbers(json, body) : json);
      if (answer.ok && read.success) return read.output;
      throw new Error(`the answer (HTTP ${answer.status}) is not that of RabbitMQ's management API`);
    } catch (caught) {
      throw new BrokerError(
        'unavailable',
        `Cannot read ${url.replace(/\?.*/, '')}: ${reasonOf((caught as Error).cause ?? caught)}`,
      );
    }
  }
}

function readAmqpUri(uri: string): RemoteBroker {
  try {
    const { remote, vhost } = parseUri(uri);
    if (remote !== undefined && vhost === '/') return remote;
  } catch (caught) {
    throw invalidArgument(`--amqp ${reasonOf(caught)}`);
  }
  throw invalidArgument('--amqp needs a host, and takes no virtual host. Choose those with --vhost.');
}
