import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { programArguments } from '../../support/broker/process.ts';
import type { Login } from '../uniform-clients/client.ts';
import { ANSWER_MS, BrokerNode } from './deployment.ts';
import type { Environment } from './program.ts';

/** The default ports with TLS, from docs/security.md. */
const PORTS = {
  api: 8080,
  aws: 4566,
  gcp: 8085,
  amqps: 5671,
  'service-bus': 5300,
  'kafka-tls': 9093,
  mqtts: 8883,
  'stomp-tls': 61_614,
  'native-grpc': 50_000,
};
const OFFSET_FILE = 'clock-offset';
/** A module that adds the milliseconds in a file to the time of day. */
const SHIFTED_CLOCK = `
  import { readFileSync, watchFile } from 'node:fs';
  const read = () => Number(readFileSync('${OFFSET_FILE}', 'utf8'));
  watchFile('${OFFSET_FILE}', { interval: 250, persistent: false }, () => (offset = read()));
  let offset = read();
  const now = Date.now;
  Date.now = () => now() + offset;`;

/** A node that runs in its host's folder from `polymq cluster init`. Its clients use TLS, and log in as the administrator. */
export class HostNode extends BrokerNode {
  readonly authority: string;
  readonly login: Required<Login>;
  readonly #offsetFile: string;

  /** `prefix` makes a command run on the host, in its folder. */
  constructor(
    name: string,
    { address, folder, prefix }: { address: string; folder: string; prefix: readonly string[] },
    environment: Environment,
  ) {
    const clock = ['--import', `data:text/javascript,${encodeURIComponent(SHIFTED_CLOCK)}`];
    super(
      name,
      address,
      [...prefix, process.execPath, ...clock, ...programArguments(), 'serve', '--config', 'polymq.yaml'],
      environment,
    );
    this.authority = readFileSync(join(folder, '../ca.pem'), 'utf8');
    this.login = readLogin(join(folder, '../admin.env'));
    this.#offsetFile = join(folder, OFFSET_FILE);
    this.setClockOffset(0);
    for (const [listener, port] of Object.entries(PORTS)) this.ports.set(listener, port);
  }

  override get apiUrl(): string {
    return `https://${this.host}:${this.port('api')}`;
  }

  /** `fetch` has no option for a certificate authority. */
  override async get<T>(path: string, timeoutMs = ANSWER_MS): Promise<T | undefined> {
    const options = {
      ca: this.authority,
      headers: { authorization: `Bearer ${this.login.bearer}` },
      signal: AbortSignal.timeout(timeoutMs),
    };
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        get(this.apiUrl + path, options, resolve).on('error', reject);
      });
      const body = (await json(response)) as T;
      return response.statusCode === 200 ? body : undefined;
    } catch {
      return undefined;
    }
  }

  setClockOffset(ms: number): void {
    writeFileSync(`${this.#offsetFile}.new`, String(ms));
    renameSync(`${this.#offsetFile}.new`, this.#offsetFile);
  }
}

/** Reads the administrator's login from an admin.env. */
export function readLogin(file: string): Required<Login> {
  const text = readFileSync(file, 'utf8');
  const [, user, token] = /POLYMQ_TOKEN=(\w+)~(\w+)/.exec(text) ?? [];
  const signingKey = /sign their requests is (\w+)/.exec(text)?.[1];
  if (user === undefined || token === undefined || signingKey === undefined)
    throw new Error(`${file} lacks the token or the signing key`);
  return { user, token, signingKey, bearer: `${user}~${token}` };
}
