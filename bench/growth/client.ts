import { Http1Connection } from '../client/http1.ts';
import type { Ports } from './broker-process.ts';

const CONCURRENT_CALLS = 16;
const GUEST = `Basic ${Buffer.from('guest:guest').toString('base64')}`;

type Fields = Readonly<Record<string, unknown>>;

interface Request {
  readonly line: string;
  readonly headers: string;
  readonly body: string;
}

/** Calls the broker's HTTP APIs over pooled loopback connections. A status of 300 or above throws. */
export class Client {
  readonly ports: Ports;
  readonly #idle: Record<keyof Ports, Http1Connection[]> = {
    api: [],
    aws: [],
    gcp: [],
    amqp: [],
    schemaRegistry: [],
    serviceBus: [],
  };

  constructor(ports: Ports) {
    this.ports = ports;
  }

  async sqs<T>(action: string, input: Fields): Promise<T> {
    const headers = `Content-Type: application/x-amz-json-1.0\r\nX-Amz-Target: AmazonSQS.${action}\r\n`;
    return parse(await this.#send('aws', { line: 'POST /', headers, body: JSON.stringify(input) })) as T;
  }

  events(action: string, input: Fields): Promise<string> {
    const headers = `Content-Type: application/x-amz-json-1.1\r\nX-Amz-Target: AWSEvents.${action}\r\n`;
    return this.#send('aws', { line: 'POST /', headers, body: JSON.stringify(input) });
  }

  /** Returns the XML of the answer. */
  sns(action: string, input: Readonly<Record<string, string>>): Promise<string> {
    const body = new URLSearchParams({ Action: action, Version: '2010-03-31', ...input }).toString();
    const headers = 'Content-Type: application/x-www-form-urlencoded\r\n';
    return this.#send('aws', { line: 'POST /', headers, body });
  }

  /** `line` is the method and the path. */
  async json<T>(port: keyof Ports, line: string, input?: Fields): Promise<T> {
    const headers =
      (input === undefined ? '' : 'Content-Type: application/json\r\n') +
      (port === 'amqp' ? `Authorization: ${GUEST}\r\n` : '');
    const body = input === undefined ? '' : JSON.stringify(input);
    return parse(await this.#send(port, { line, headers, body })) as T;
  }

  close(): void {
    for (const connection of Object.values(this.#idle).flatMap((idle) => idle.splice(0))) connection.close();
  }

  async #send(name: keyof Ports, { line, headers, body }: Request): Promise<string> {
    const port = this.ports[name];
    const connection = this.#idle[name].pop() ?? (await Http1Connection.open(port, '127.0.0.1'));
    const head = `${line} HTTP/1.1\r\nHost: 127.0.0.1:${port}\r\n${headers}Content-Length: ${Buffer.byteLength(body)}`;
    const answer = await connection.send(`${head}\r\n\r\n${body}`);
    this.#idle[name].push(connection);
    const text = answer.body.toString();
    if (answer.status >= 300)
      throw new Error(`${line} failed with HTTP ${answer.status}: ${text.slice(0, 300)}`);
    return text;
  }
}

function parse(text: string): unknown {
  return text === '' ? {} : JSON.parse(text);
}

/** One phase of a benchmark, for `size` resources. */
export type Phase = (client: Client, size: number) => Promise<unknown>;

/** The phases of one kind of resource, in the order in which they run. The store is reopened between `use` and `delete`. */
export interface Kind {
  /** Creates what the resources depend on. It is not measured. */
  readonly prepare?: Phase;
  readonly create: Phase;
  readonly list?: Phase;
  readonly use?: Phase;
  readonly delete?: Phase;
  /** The largest size that the broker's limits allow. */
  readonly sizeMax?: number;
}

/** A phase that makes one call for each of the names `r-0`, `r-1` and so on. */
export function each(
  call: (client: Client, name: string) => Promise<unknown>,
  concurrency = CONCURRENT_CALLS,
): Phase {
  return (client, size) => {
    let next = 0;
    const work = async (): Promise<void> => {
      while (next < size) await call(client, `r-${next++}`);
    };
    return Promise.all(Array.from({ length: concurrency }, work));
  };
}

/** A phase that follows page tokens to the end, and checks that it saw every resource. */
export function pages(
  read: (client: Client, token: string) => Promise<{ count: number; token: string | undefined }>,
): Phase {
  return async (client, size) => {
    let [seen, token] = [0, ''];
    do {
      const page = await read(client, token);
      seen += page.count;
      token = page.token ?? '';
    } while (token !== '');
    if (seen < size) throw new Error(`The listing returned ${seen} of ${size} resources`);
  };
}
