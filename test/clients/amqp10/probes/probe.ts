import { connect, type ConfirmChannel } from 'amqplib';
import type { DeliveryState } from '../../../../src/transport/amqp10/delivery-state.ts';
import {
  of,
  type Fields,
  type FieldsInput,
  type Value,
} from '../../../../src/transport/amqp10/types/value.ts';
import {
  Ended,
  LinkClient,
  plainLogin,
  type Received,
} from '../../../support/protocol-helpers/amqp10-links.ts';
import type { WireOptions } from '../../../support/protocol-helpers/amqp10-wire.ts';

export type Probes = Readonly<Record<string, (probe: Probe) => Promise<unknown>>>;

/** The clock and the node's name differ between runs. */
const VOLATILE = /^(?:first-time|last-time|leader|replicas)$/;

export function show(one: Value): string {
  if (one.type === 'map')
    return showFields(new Map(one.value.map(([key, value]) => [key.value as string, value])));
  if (one.type === 'list' || one.type === 'array') return `${one.type}[${one.value.map(show).join(', ')}]`;
  if (one.type === 'described') return `${show(one.descriptor)}@${show(one.value)}`;
  return `${one.type}:${Buffer.isBuffer(one.value) ? one.value.toString('hex') : String(one.value)}`;
}

function showFields(fields: Fields): string {
  const entries = [...fields].map(
    ([name, value]) => `${name}=${VOLATILE.test(name) ? value.type : show(value)}`,
  );
  return `{${entries.toSorted().join(', ')}}`;
}

function json(value: unknown): string {
  return JSON.stringify(value, (_, one: unknown) => {
    if (typeof one === 'bigint') return String(one);
    const isObject = typeof one === 'object' && one !== null && !Array.isArray(one);
    return isObject
      ? Object.fromEntries(Object.entries(one).toSorted(([a], [b]) => a.localeCompare(b)))
      : one;
  });
}

/** One run of a probe, which notes a line for each answer of the broker. */
export class Probe {
  readonly lines: string[] = [];
  readonly #port: number;
  readonly #closers: (() => Promise<unknown>)[] = [];
  client!: LinkClient;

  constructor(port: number) {
    this.#port = port;
  }

  async run(steps: Probes[string]): Promise<string[]> {
    try {
      this.client = await this.connect();
      await steps(this);
    } finally {
      await Promise.all(this.#closers.map((close) => close()));
    }
    return this.lines;
  }

  async connect(options: WireOptions = {}): Promise<LinkClient> {
    const client = await LinkClient.connect(this.#port, { ...plainLogin('guest', 'guest'), ...options });
    this.#closers.push(() => client.close());
    return client;
  }

  /** A channel of AMQP 0-9-1. */
  async channel(): Promise<ConfirmChannel> {
    const connection = await connect(`amqp://guest:guest@127.0.0.1:${this.#port}`, { noDelay: true });
    this.#closers.push(() => connection.close());
    return connection.createConfirmChannel();
  }

  note(label: string, value: unknown): void {
    this.lines.push(`${label}: ${typeof value === 'string' ? value : json(value)}`);
  }

  /** Notes how a step ends. The texts of errors are left out, because they hold Erlang terms. */
  async attempt(label: string, step: Promise<unknown>): Promise<void> {
    try {
      const result = await step;
      if (result instanceof Ended) throw result;
      const { kind = 'ok', error } = (result ?? {}) as Partial<DeliveryState> & {
        error?: { condition: string };
      };
      this.note(label, error === undefined ? kind : `${kind} ${error.condition}`);
    } catch (caught) {
      const { message } = caught as Error;
      this.note(
        label,
        caught instanceof Ended
          ? `${caught.scope} ${caught.condition}`
          : (/amqp:[\w:-]+/.exec(message)?.[0] ?? message),
      );
    }
  }

  async manage(method: string, to: string, body?: FieldsInput): Promise<Value> {
    const answer = await this.client.manage(method, to, body);
    this.note(
      `${method} ${to}`,
      `${answer.status} ${Number(answer.status) < 400 ? show(answer.body) : answer.body.type}`,
    );
    return answer.body;
  }

  /** Declares a durable queue and returns its address. */
  async queue(name: string, args: FieldsInput = {}): Promise<string> {
    const { status } = await this.client.manage('PUT', `/queues/${name}`, { arguments: of.stringMap(args) });
    if (status !== '201') throw new Error(`Declaring the queue ${name} gave the status ${status}`);
    return `/queues/${name}`;
  }

  message(label: string, message: Received | undefined): void {
    if (message === undefined) throw new Error(`No message for '${label}'`);
    const { header, annotations, properties, applicationProperties, sections } = message;
    this.note(`${label} header`, { ...header, durable: header.durable ?? false });
    this.note(`${label} annotations`, showFields(annotations));
    this.note(`${label} properties`, properties);
    this.note(`${label} application properties`, showFields(applicationProperties));
    this.note(
      `${label} body and footer`,
      `${sections.body?.toString('hex')} ${sections.footer?.toString('hex')}`,
    );
  }

  texts(label: string, messages: readonly Received[]): void {
    this.note(
      label,
      messages.map(({ text }) => text),
    );
  }
}
