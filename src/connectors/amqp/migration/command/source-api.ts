import { unescape } from 'node:querystring';
import { setTimeout } from 'node:timers/promises';
import * as v from 'valibot';
import { keepingNumbers } from '../../../../base/exact-json.ts';
import { isObject, tryParseJson } from '../../../../base/json.ts';
import { BrokerError, invalidArgument, describeError } from '../../../../core/errors.ts';
import type { Environment } from '../../../../input/files/variables.ts';
import type { Table } from '../../../../input/schemas/read.ts';
import { parseUri, type RemoteBroker } from '../../shovels/uri.ts';
import type { EstateBinding } from '../estate.ts';
import { MIGRATION_LIMITS } from '../limits.ts';
import { keyOf, type QueueName } from '../steps.ts';
import { EXPORTED_SECTIONS, FIELDS, readQueue, type Read, type SourceQueue } from './source-fields.ts';

export type SourcePolicy = Read<'policy'>;
export type QueueStatistics = Read<'statistics'>;
export type SourceExchange = Read<'exchange'>;
export type SourceNode = Read<'node'>;
export type SourceConnection = Read<'connection'>;
export type Overview = Read<'overview'>;

/** What is in force for a queue. */
export interface QueueSettings {
  readonly arguments: Table;
  /** Undefined if none applies. */
  readonly policy: string | undefined;
  /** The keys of its policy, merged with those of its operator policy. */
  readonly definition: Table;
}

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
    return this.#get('overview', FIELDS.overview);
  }

  /** The protocols that have a listener. Without its statistics, RabbitMQ names them only in a failed health check. */
  async protocols({ listeners }: Overview): Promise<readonly string[] | undefined> {
    if (listeners !== undefined) return listeners.map(({ protocol }) => protocol);
    const answer = this.#get('health/checks/protocol-listener/none', FIELDS.protocols, 503);
    return (await answer.catch(() => undefined))?.protocols;
  }

  definitions(): Promise<Table> {
    const isComplete = (file: unknown): boolean =>
      isObject(file) && EXPORTED_SECTIONS.every((section) => Array.isArray(file[section]));
    return this.#get('definitions', v.custom<Table>(isComplete));
  }

  /** Unlike the cluster's name, this never changes. */
  async clusterId(): Promise<string | undefined> {
    const all = await this.#get('global-parameters', v.array(FIELDS.globalParameter));
    const id = all.find(({ name }) => name === 'internal_cluster_id')?.value;
    return typeof id === 'string' ? id : undefined;
  }

  /**
   * With these parameters, RabbitMQ asks its classic queues instead of its statistics, which can be seconds old. It leaves out a queue
   * that does not answer.
   */
  async queues(): Promise<readonly SourceQueue[]> {
    const all = await this.#get('queues?disable_stats=true&enable_queue_totals=true', v.array(FIELDS.queue));
    return all.map(readQueue);
  }

  /** Undefined if RabbitMQ does not say. Before 4.2, only its statistics do, which can be seconds old. */
  async settingsOf(name: QueueName): Promise<QueueSettings | undefined> {
    for (const query of ['?disable_stats=true', '']) {
      const { effective_policy_definition: definition, ...queue } = await this.#get(
        pathOf(name) + query,
        FIELDS.settings,
      );
      if (definition !== undefined) return { ...queue, policy: queue.policy || undefined, definition };
    }
    return undefined;
  }

  /** By `keyOf`. They can be seconds old. */
  async queueStatistics(): Promise<ReadonlyMap<string, QueueStatistics>> {
    const columns = Object.keys(FIELDS.statistics.entries).join();
    const all = await this.#get(`queues?columns=${columns}`, v.array(FIELDS.statistics));
    return new Map(all.map((one) => [keyOf(one), one]));
  }

  async vhosts(): Promise<readonly string[]> {
    return (await this.#get('vhosts?disable_stats=true', v.array(FIELDS.named))).map(({ name }) => name);
  }

  exchanges(): Promise<readonly SourceExchange[]> {
    return this.#get('exchanges?disable_stats=true', v.array(FIELDS.exchange));
  }

  async shovels(): Promise<readonly (QueueName & { readonly value: Table })[]> {
    const all = await this.#get('parameters', v.array(FIELDS.parameter));
    return all.filter((one) => 'value' in one);
  }

  nodes(): Promise<readonly SourceNode[]> {
    return this.#get('nodes', v.array(FIELDS.node));
  }

  /** How many clients have logged in over a protocol since the nodes started. Undefined if a node does not say. */
  async logins(nodes: readonly SourceNode[], protocol: string): Promise<number | undefined> {
    const ofNodes = nodes.map(({ name }) =>
      this.#get(`auth/attempts/${encodeURIComponent(name)}`, v.array(FIELDS.attempts)),
    );
    const all = await Promise.all(ofNodes).catch(() => undefined);
    return all
      ?.flat()
      .reduce((sum, one) => sum + (one.protocol === protocol ? one.auth_attempts_succeeded : 0), 0);
  }

  /** The addresses of an AMQP 1.0 connection's links. Undefined for another protocol, and before RabbitMQ 4.1. */
  async linkAddresses(name: string): Promise<readonly (string | undefined)[] | undefined> {
    const path = `connections/${encodeURIComponent(name)}/sessions`;
    const sessions = await this.#get(path, v.array(FIELDS.session)).catch(() => undefined);
    return sessions?.flatMap(({ incoming_links, outgoing_links }) => [
      ...incoming_links.map(({ target_address }) => target_address),
      ...outgoing_links.map(({ queue_name }) => `/queues/${encodeURIComponent(queue_name)}`),
    ]);
  }

  /** Without a queue, all of them. */
  bindings(queue?: QueueName): Promise<readonly Read<'binding'>[]> {
    return this.#get(queue ? `${pathOf(queue)}/bindings` : 'bindings', v.array(FIELDS.binding));
  }

  async hasBinding({ vhost, source, kind, destination, key }: EstateBinding): Promise<boolean> {
    const path = ['bindings', vhost, 'e', source, kind === 'queue' ? 'q' : 'e', destination];
    const found = await this.#get(path.map(encodeURIComponent).join('/'), v.array(FIELDS.binding));
    return found.some(({ routing_key }) => routing_key === key);
  }

  policies(vhost: string): Promise<readonly SourcePolicy[]> {
    return this.#get(`policies/${encodeURIComponent(vhost)}`, v.array(FIELDS.policy));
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
        `Cannot change ${url}: ${describeError((caught as Error).cause ?? caught)}`,
      );
    }
  }

  async delayedExchanges(): Promise<readonly Read<'delayed'>[]> {
    const columns = Object.keys(FIELDS.delayed.entries).join();
    const all = await this.#get(`exchanges?columns=${columns}`, v.array(FIELDS.delayed));
    return all.filter(({ type }) => type === 'x-delayed-message');
  }

  /** A connection's details come from the statistics, so a new one has only its name, user and virtual host. */
  async connections(): Promise<readonly SourceConnection[]> {
    const known = new Map(
      (await this.#get('connections', v.array(FIELDS.connection))).map((one) => [one.name, one]),
    );
    return (await this.#get('connections?disable_stats=true', v.array(FIELDS.connection))).map(
      (one) => known.get(one.name) ?? one,
    );
  }

  /** A password that was given for HTTPS is not sent unencrypted. */
  #defaultUri(listeners: Overview['listeners']): string {
    const { protocol, hostname } = this.#url;
    if (listeners === undefined)
      throw invalidArgument(
        'RabbitMQ reports its AMQP port only to an administrator, and only while its statistics are on. Give the address with --amqp.',
      );
    const plain = protocol === 'http:' ? listeners.find((one) => one.protocol === 'amqp') : undefined;
    const listener = plain ?? listeners.find((one) => one.protocol === 'amqp/ssl');
    if (listener === undefined)
      throw invalidArgument('RabbitMQ reports no suitable AMQP port. Give the address with --amqp.');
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

  async #get<S extends v.GenericSchema>(path: string, schema: S, status = 200): Promise<v.InferOutput<S>> {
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
      if (answer.status === status && read.success) return read.output;
      throw new Error(`the answer (HTTP ${answer.status}) is not that of RabbitMQ's management API`);
    } catch (caught) {
      throw new BrokerError(
        'unavailable',
        `Cannot read ${url.replace(/\?.*/, '')}: ${describeError((caught as Error).cause ?? caught)}`,
      );
    }
  }
}

function pathOf({ vhost, name }: QueueName): string {
  return `queues/${encodeURIComponent(vhost)}/${encodeURIComponent(name)}`;
}

function readAmqpUri(uri: string): RemoteBroker {
  try {
    const { remote, vhost } = parseUri(uri);
    if (remote !== undefined && vhost === '/') return remote;
  } catch (caught) {
    throw invalidArgument(`--amqp ${describeError(caught)}`);
  }
  throw invalidArgument('--amqp needs a host, and takes no virtual host. Choose those with --vhost.');
}
