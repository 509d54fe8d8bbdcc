import { onTestFinished } from 'vitest';
import {
  stateValue,
  type DeliveryState,
  type Outcome,
} from '../../../src/transport/amqp10/delivery-state.ts';
import { encodeMessage, type MessageParts } from '../../../src/transport/amqp10/message/build.ts';
import {
  readBody,
  readFields,
  readHeader,
  readProperties,
} from '../../../src/transport/amqp10/message/read.ts';
import { splitMessage } from '../../../src/transport/amqp10/message/sections.ts';
import { CODES, composite } from '../../../src/transport/amqp10/types/composite.ts';
import {
  as,
  NULL,
  of,
  optional,
  uuidText,
  type FieldsInput,
  type Value,
} from '../../../src/transport/amqp10/types/value.ts';
import {
  attachFields,
  WireClient,
  type WireAttach,
  type WireOptions,
} from '../../support/protocol-helpers/amqp10-wire.ts';

export const text = (body: string, parts: MessageParts = {}): Buffer =>
  encodeMessage({ ...parts, body: { kind: 'value', value: of.string(body) } });

export function decode(bytes: Buffer) {
  const sections = splitMessage(bytes);
  const body = readBody(sections);
  return {
    body,
    value: body?.kind === 'value' ? body.value : undefined,
    text: body?.kind === 'value' ? as.text(body.value) : undefined,
    deliveryCount: readHeader(sections.header).deliveryCount,
    correlationId: readProperties(sections.properties).correlationId,
    deliveryAnnotations: readFields(sections.deliveryAnnotations),
    properties: readFields(sections.applicationProperties),
    annotations: readFields(sections.messageAnnotations),
  };
}

/** The condition of a rejection, or else the kind of the outcome. */
export function resultOf(state: DeliveryState | undefined): string | undefined {
  if (state?.kind === 'transactional') return `transactional ${String(resultOf(state.outcome))}`;
  return state?.kind === 'rejected' ? (state.error?.condition ?? 'rejected') : state?.kind;
}

const within = (transactionId: Buffer | undefined, outcome?: Outcome): DeliveryState | undefined =>
  transactionId === undefined ? outcome : { kind: 'transactional', transactionId, outcome };

/** Speaks Service Bus frame by frame, for what the JavaScript SDK does not do. It waits for the answer to each step. */
export class WirePeer {
  readonly wire: WireClient;
  /** The ids of received deliveries that the broker has settled at a commit. */
  readonly settledByCommits: number[] = [];
  readonly #nodes = new Map<string, number>();
  /** The next delivery id of each channel. */
  readonly #deliveryIds = [0, 0];
  #handles = 0;
  #coordinator = { handle: 0, channel: 0 };

  constructor(wire: WireClient) {
    this.wire = wire;
  }

  static async connect(
    port: number,
    options: WireOptions = { sasl: { mechanism: 'MSSBCBS' } },
  ): Promise<WirePeer> {
    const wire = await WireClient.connect(port, options);
    onTestFinished(() => wire.destroy());
    return new WirePeer(wire);
  }

  /** Rejects with the condition if the link is refused. */
  async attach(role: WireAttach['role'], address: string, link: Partial<WireAttach> = {}) {
    const handle = this.#handles++;
    const answer = await this.wire.attach({
      handle,
      role,
      address,
      senderSettleMode: 0,
      receiverSettleMode: 1,
      ...link,
    });
    if (answer.list.value(5) === undefined) throw new Error(await this.detached());
    return { handle, answer };
  }

  async sender(address: string, properties?: FieldsInput): Promise<number> {
    return (await this.attach('sender', address, properties && { properties })).handle;
  }

  async receiver(address: string, link: Partial<WireAttach> = {}): Promise<number> {
    return (await this.attach('receiver', address, link)).handle;
  }

  async close(handle: number): Promise<void> {
    this.wire.write('detach', [of.uint(handle), of.boolean(true)]);
    await this.detached();
  }

  /** The condition of the next detach. */
  async detached(): Promise<string | undefined> {
    return (await this.wire.next('detach')).error?.condition;
  }

  async send(
    handle: number,
    payload: Buffer,
    {
      transaction,
      format = 0,
      channel = 0,
    }: { transaction?: Buffer | undefined; format?: number; channel?: number } = {},
  ): Promise<DeliveryState | undefined> {
    const id = this.#deliveryIds[channel]!++;
    const head = [of.uint(handle), of.uint(id), of.binary(Buffer.from(String(id))), of.uint(format)];
    this.wire.write('transfer', [...head, NULL, NULL, NULL, optional(within(transaction), stateValue)], {
      payload,
      channel,
    });
    for (;;) {
      const { isReceiver, first, state } = (await this.wire.next('disposition')).disposition;
      if (isReceiver) return state;
      this.settledByCommits.push(first);
    }
  }

  /** Asks for one message. Its lock token is its tag in .NET's byte order. */
  async receive(handle: number) {
    this.wire.credit(handle, 1);
    const { id, frames, payload } = await this.wire.receive();
    const tag = Buffer.from(frames[0]!.list.required(2, as.binary));
    for (const [start, end] of [
      [0, 4],
      [4, 6],
      [6, 8],
    ])
      tag.subarray(start, end).reverse();
    return { id, lockToken: of.uuid(uuidText(tag)), ...decode(payload) };
  }

  async settle(id: number, outcome: Outcome, transaction?: Buffer): Promise<string | undefined> {
    const state = optional(within(transaction, outcome), stateValue);
    this.wire.write('disposition', [of.boolean(true), of.uint(id), NULL, of.boolean(false), state]);
    return resultOf((await this.wire.next('disposition')).disposition.state);
  }

  /** Like Java, it gives requests a ulong id. */
  async request(node: string, applicationProperties: FieldsInput, value: Value, transaction?: Buffer) {
    if (!this.#nodes.has(node)) {
      this.#nodes.set(node, await this.sender(node));
      this.wire.credit(await this.receiver(node, { ownAddress: 'replies', senderSettleMode: 1 }), 10_000);
    }
    const properties = { messageId: of.ulong(7), replyTo: 'replies' };
    const payload = encodeMessage({ properties, applicationProperties, body: { kind: 'value', value } });
    await this.send(this.#nodes.get(node)!, payload, { transaction });
    return decode((await this.wire.receive()).payload);
  }

  async putToken(path: string, token: string): Promise<number | undefined> {
    const properties = { operation: of.string('put-token'), name: of.string(`amqp://host/${path}`) };
    return as.integer(
      (await this.request('$cbs', properties, of.string(token))).properties.get('status-code'),
    );
  }

  async manage(
    path: string,
    operation: string,
    body: FieldsInput,
    options: { transaction?: Buffer; link?: number } = {},
  ) {
    const properties = {
      operation: of.string(`com.microsoft:${operation}`),
      'associated-link-name': options.link === undefined ? undefined : of.string(`link-${options.link}`),
    };
    const reply = await this.request(
      `${path}/$management`,
      properties,
      of.stringMap(body),
      options.transaction,
    );
    const condition = reply.properties.get('errorCondition');
    const result =
      condition?.type === 'symbol' ? condition.value : as.integer(reply.properties.get('statusCode'));
    return { ...reply, result, body: as.fields(reply.value)! };
  }

  /** The bodies of a queue's messages. */
  async peek(path: string, options: { link?: number } = {}): Promise<(string | undefined)[]> {
    const request = { 'from-sequence-number': of.long(0), 'message-count': of.int(200) };
    const { body } = await this.manage(path, 'peek-message', request, options);
    return (as.items(body.get('messages')) ?? []).map(
      (entry) => decode(as.binary(as.fields(entry)?.get('message'))!).text,
    );
  }

  /** As in the SDKs, the coordinator has an AMQP session of its own unless transactions are to span entities. */
  async coordinator({ spansEntities = false } = {}): Promise<number> {
    const [handle, channel] = [this.#handles++, spansEntities ? 0 : 1];
    if (!spansEntities)
      this.wire.write('begin', [NULL, of.uint(0), of.uint(10_000), of.uint(10_000)], { channel });
    const fields = attachFields({ handle, role: 'sender', address: '' }).with(
      6,
      composite(CODES.coordinator, []),
    );
    this.wire.write('attach', fields, { channel });
    await this.wire.next('attach');
    this.#coordinator = { handle, channel };
    return handle;
  }

  /** Rejects with the condition if it is refused. */
  async declare(): Promise<Buffer> {
    const state = await this.#coordinate(composite(CODES.declare, []));
    if (state?.kind !== 'declared') throw new Error(resultOf(state));
    return state.transactionId;
  }

  async discharge(transaction: Buffer, { fail = false } = {}): Promise<string | undefined> {
    return resultOf(
      await this.#coordinate(composite(CODES.discharge, [of.binary(transaction), of.boolean(fail)])),
    );
  }

  #coordinate(value: Value): Promise<DeliveryState | undefined> {
    const { handle, channel } = this.#coordinator;
    return this.send(handle, encodeMessage({ body: { kind: 'value', value } }), { channel });
  }
}
