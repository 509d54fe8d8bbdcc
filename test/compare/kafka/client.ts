import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiName, Requests, Responses } from '../../../src/connectors/kafka/wire/codec.ts';
import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import type { Complete, Sparse } from '../../../src/connectors/kafka/wire/schema.ts';
import { TRANSIENT } from '../../clients/kafka/probe.ts';
import type { Login } from '../../support/uniform-clients/client.ts';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';

export type Answer<Name extends ApiName> = Complete<Responses[Name]>;

/** How long a server may take for something that it must do. After that, the view shows that it has not. */
export const PATIENCE_MS = 10_000;
const POLL_MS_MAX = 50;

const NAMES = new Map<number, string>(Object.entries(ErrorCode).map(([name, code]) => [code, name]));

export function codeName(code: number): string {
  return code === 0 ? 'ok' : (NAMES.get(code) ?? `error ${code}`);
}

/** Returns whether the condition came true in time. */
export async function until(condition: () => Promise<boolean> | boolean): Promise<boolean> {
  const end = performance.now() + PATIENCE_MS;
  for (let waitMs = 2; !(await condition()); waitMs = Math.min(2 * waitMs, POLL_MS_MAX)) {
    if (performance.now() > end) return false;
    await sleep(waitMs);
  }
  return true;
}

function isTransient(value: unknown): boolean {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return false;
  return Object.entries(value).some(([field, one]) =>
    typeof one === 'number'
      ? one !== 0 && /errorCode$/i.test(field) && TRANSIENT.test(codeName(one))
      : isTransient(one),
  );
}

/** One producer, member or reader. It keeps one connection to each broker, whose address is `host:port`. */
export class Client {
  readonly #id: string;
  readonly #login: Login | undefined;
  readonly #wires = new Map<string, Promise<KafkaWireClient>>();

  constructor(id: string, login?: Login) {
    this.#login = login;
    this.#id = id;
  }

  wire(address: string): Promise<KafkaWireClient> {
    let wire = this.#wires.get(address);
    if (wire === undefined) this.#wires.set(address, (wire = this.#connect(address)));
    return wire;
  }

  /** Repeats the request while the broker asks for that. Calls that are not awaited are pipelined. */
  async call<Name extends ApiName>(
    address: string,
    name: Name,
    version: number,
    body: Sparse<Requests[Name]>,
  ): Promise<Answer<Name>> {
    let answer: Answer<Name> | undefined;
    await until(async () => {
      answer = await (await this.wire(address)).call(name, version, body);
      return !isTransient(answer);
    });
    return answer!;
  }

  async close(): Promise<void> {
    await Promise.allSettled([...this.#wires.values()].map(async (wire) => (await wire).close()));
  }

  async #connect(address: string): Promise<KafkaWireClient> {
    const [host, port] = address.split(':');
    const socket = connect({ host, port: Number(port), noDelay: true });
    await once(socket, 'connect');
    socket.once('close', () => this.#wires.delete(address));
    const wire = new KafkaWireClient(socket, this.#id);
    if (this.#login === undefined) return wire;
    await wire.call('SaslHandshake', 1, { mechanism: 'PLAIN' });
    const authBytes = Buffer.from(`\0${this.#login.user}\0${this.#login.token}`);
    const { errorCode } = await wire.call('SaslAuthenticate', 2, { authBytes });
    if (errorCode !== 0) throw new Error(`The login failed: ${codeName(errorCode)}`);
    return wire;
  }
}
