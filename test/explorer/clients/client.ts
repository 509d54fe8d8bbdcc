import { isUtf8 } from 'node:buffer';
import { connect, type Socket } from 'node:net';
import type { Received } from '../compare.js';
import {
  MINUTE_MS,
  type Attribute,
  type Message,
  type Outcome,
  type Resource,
  type Send,
} from '../script.js';
import type { World } from '../world/world.js';

/** True for a confirmed message, and otherwise the reason. */
export type Answer = true | string;

export interface Receiving {
  readonly from: Resource;
  readonly outcomes: readonly Outcome[];
  /** The number of ready messages. */
  readonly count: number;
  /** The client adds each message as it arrives. */
  readonly received: Received[];
}

export interface Client {
  send?(world: World, send: Send): Promise<Answer[]>;
  /** Takes all ready messages before it returns any of them to the queue, so that each is delivered once. */
  receive?(world: World, receiving: Receiving): Promise<void>;
  /** All that a log holds now. */
  read?(world: World, log: Resource): Promise<Received[]>;
  /** What a receiver with a selector that matches nothing gets. That is nothing too if the selector is refused. */
  select?(world: World, from: Resource): Promise<Received[]>;
}

export function answer(call: Promise<unknown>): Promise<Answer> {
  return call.then(() => true, String);
}

export async function oneByOne(
  messages: readonly Message[],
  send: (message: Message) => Promise<unknown>,
): Promise<Answer[]> {
  const answers: Answer[] = [];
  for (const message of messages) answers.push(await answer(send(message)));
  return answers;
}

/** `run` ends the transaction as the step says, and rejects if that fails. */
export async function together({ messages, ending }: Send, run: () => Promise<unknown>): Promise<Answer[]> {
  const result = await answer(run());
  return messages.map(() => (ending === 'commit' ? result : 'not committed'));
}

export function openSocket(world: World, listener: string): Socket {
  const socket = connect({ host: '127.0.0.1', port: world.broker.port(listener), noDelay: true });
  world.onClose(() => socket.destroy());
  return socket.on('error', () => {});
}

/** Leaves out the fields that are undefined. */
export function defined<T extends object>(fields: T): { [Field in keyof T]: Exclude<T[Field], undefined> } {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as never;
}

export function toMs(minutes: number | undefined): number | undefined {
  return minutes && minutes * MINUTE_MS;
}

export function toTable<T>(
  { attributes = [] }: Message,
  encode: (attribute: Attribute) => T,
): Record<string, T> {
  return Object.fromEntries(attributes.map((attribute) => [attribute[0], encode(attribute)]));
}

/** A repeated name has a list of values. */
export function toLists<T>(message: Message, encode: (attribute: Attribute) => T): Record<string, T[]> {
  return toTable(message, ([name]) => message.attributes!.filter(([one]) => one === name).map(encode));
}

export const toText = ([, value]: Attribute): string => value;

export function toValue([, value, type]: Attribute): string | number | boolean | Buffer {
  if (type === 'int') return Number(value);
  if (type === 'boolean') return value === 'true';
  return type === 'bytes' ? Buffer.from(value, 'base64') : value;
}

export function fromValue(name: string, value: unknown): Attribute {
  if (typeof value === 'number') return [name, String(value), 'int'];
  if (typeof value === 'boolean') return [name, String(value), 'boolean'];
  if (Buffer.isBuffer(value) && !isUtf8(value)) return [name, value.toString('base64'), 'bytes'];
  // Through an alias, an SQS attribute arrives as a tag with its type.
  return name.startsWith('sqs_attr_')
    ? [name.replace('sqs_attr_', ''), String(value).replace(/^\w+\|/, '')]
    : [name, String(value)];
}

export function fromTable(table: object | null | undefined, decode = fromValue): Attribute[] {
  return Object.entries(table ?? {}).flatMap(([name, values]) =>
    [values].flat().map((value) => decode(name, value)),
  );
}
