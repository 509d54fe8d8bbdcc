// What the checks of examples/kubernetes share: reading the manifests, and reaching a broker at the addresses that they name.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import type { Endpoint, Login } from '../uniform-clients/client.ts';
import { Lifetime, openSocket } from '../uniform-clients/parts.ts';

const ROOT = join(import.meta.dirname, '../../..');
const SERVICE = 'polymq.default.svc';

/** The chart's values for ports, with the broker's listener behind each. */
const LISTENERS: Readonly<Record<string, string>> = {
  'aws.port': 'aws',
  'amqp.port': 'amqp',
  'amqp.tlsPort': 'amqps',
  'amqpManagement.port': 'amqp-management',
  'kafka.port': 'kafka',
  'kafka.tlsPort': 'kafka-tls',
  'grpc.port': 'native-grpc',
};

export type Texts = Readonly<Record<string, string>>;

export interface Manifest<Spec = object> {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: Spec;
  readonly stringData?: Texts;
}

export interface Example {
  ofKind<Spec>(kind: string): readonly Manifest<Spec>[];
  named<Spec>(kind: string, name: string): Manifest<Spec>;
}

/**
 * Runs `check` with an example's manifests. `broker` has an administrator's login if it is secured. The user of the example's
 * `polymq users add` comment then exists during the check, and its secrets replace the placeholders.
 */
export async function withExample(
  file: string,
  broker: Endpoint,
  check: (example: Example) => Promise<void>,
): Promise<void> {
  const source = readFileSync(join(ROOT, 'examples/kubernetes', file), 'utf8');
  const command = /^#\s+polymq users add (\S+) (.*)$/m.exec(source);
  if (broker.login === undefined || command === null) return check(exampleOf(source, {}));
  const [, name, flags = ''] = command;
  const read = [...flags.matchAll(/--read '?([^\s']+)/g)].map(([, pattern]) => pattern);
  const user = { name, admin: flags.includes('--admin'), read };
  const { secret } = await callApi<{ secret: Texts }>(broker, 'api', 'POST /api/v1/users', user);
  try {
    await check(
      exampleOf(source, {
        PASSWORD: secret['password']!,
        SIGNING_KEY: secret['signingKey']!,
        TOKEN: secret['token']!,
        CA_CERTIFICATE: broker.authority ?? '',
      }),
    );
  } finally {
    await callApi(broker, 'api', `DELETE /api/v1/users/${name}`);
  }
}

function exampleOf(source: string, values: Texts): Example {
  const filled = source.replaceAll(/<([A-Z_]+)>/g, (written, name: string) =>
    JSON.stringify(values[name] ?? written),
  );
  const manifests = parseAllDocuments(filled).map((one) => one.toJS() as Manifest);
  const ofKind = <Spec>(kind: string) => manifests.filter((one) => one.kind === kind) as Manifest<Spec>[];
  return {
    ofKind,
    named<Spec>(kind: string, name: string) {
      const found = ofKind<Spec>(kind).find(({ metadata }) => metadata.name === name);
      if (found === undefined) throw new Error(`The example has no ${kind} ${name}`);
      return found;
    },
  };
}

/** Where a client of the Service's `address` arrives. It has only the authority and the login that the example gives it. */
export function endpointAt(
  broker: Endpoint,
  address: string,
  authority: string | undefined,
  login: Login | undefined,
): Endpoint {
  const [, host, port] = /^(?:\w+:\/\/)?([^:/]+):(\d+)/.exec(address) ?? [];
  expect(host).toBe(SERVICE);
  const { listeners } = parse(readFileSync(join(ROOT, 'deploy/helm/polymq/values.yaml'), 'utf8')) as {
    listeners: Record<string, Record<string, unknown>>;
  };
  const listener = Object.entries(LISTENERS).find(([value]) => {
    const [group = '', field = ''] = value.split('.');
    return listeners[group]?.[field] === Number(port);
  })?.[1];
  if (listener === undefined) throw new Error(`The chart has no such port: ${address}`);
  return { ...broker, port: () => broker.port(listener), authority, login };
}

/** Makes a request such as `GET /api/queues` with Basic authentication. */
export async function ask(
  endpoint: Endpoint,
  listener: string,
  route: string,
  body?: object,
): Promise<{ readonly status: number; readonly text: string }> {
  const [method, path] = route.split(' ');
  const { login } = endpoint;
  // Without an agent, the connection closes after the response.
  const sent = request({
    method,
    path,
    headers: body === undefined ? {} : { 'content-type': 'application/json' },
    ...(login && { auth: `${login.user}:${login.token}` }),
    createConnection: () => openSocket(endpoint, { listener }, new Lifetime()),
  });
  const [answer] = (await once(sent.end(body && JSON.stringify(body)), 'response')) as [IncomingMessage];
  return { status: answer.statusCode!, text: await text(answer) };
}

/** Like `ask`, for a request that must succeed. Resolves with the response's JSON. */
export async function callApi<T>(...given: Parameters<typeof ask>): Promise<T> {
  const answer = await ask(...given);
  expect(answer.status, `${given[2]}: ${answer.text}`).toBeLessThan(300);
  return JSON.parse(answer.text || 'null') as T;
}
