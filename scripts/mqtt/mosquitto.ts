import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { connectAsync } from 'mqtt';
import { generate } from 'mqtt-packet';
import { withBroker, type Result, type Suite } from './suite.ts';

type Step =
  | { readonly type: 'send' | 'recv'; readonly payload: string }
  | { readonly type: 'publish'; readonly payload: string; readonly topic: string; readonly qos: 0 | 1 | 2 };

interface Sequence {
  readonly name: string;
  readonly ver?: 3 | 4 | 5;
  readonly connect?: boolean;
  readonly expect_disconnect?: boolean;
  readonly msgs: readonly Step[];
}

const ANSWER_MS_MAX = 2000;
const [CONNACK, DISCONNECT] = [0x20, 0xe0];
/** Mosquitto's defaults, which some sequences test. */
const CONFIG = { connectors: { mqtt: { capabilities: { topicAliasMaximum: 10, receiveMaximum: 20 } } } };

const bytesOf = (hex: string): Buffer => Buffer.from(hex.replaceAll(' ', ''), 'hex');

/** The packet at the start of `bytes`, or undefined if it is incomplete. */
function split(bytes: Buffer): { readonly bodyAt: number; readonly end: number } | undefined {
  let length = 0;
  for (let at = 1; at < bytes.length; at++) {
    length += (bytes[at]! & 0x7f) * 128 ** (at - 1);
    if (bytes[at]! < 0x80)
      return at + length < bytes.length ? { bodyAt: at + 1, end: at + 1 + length } : undefined;
  }
  return undefined;
}

/** The packets as text. The properties of a CONNACK and of a DISCONNECT are each server's own, so they are left out. */
function comparable(bytes: Buffer): string[] {
  const { bodyAt, end } = split(bytes) ?? {};
  if (bodyAt === undefined) return bytes.length === 0 ? [] : [bytes.toString('hex')];
  const kept = { [CONNACK]: 2, [DISCONNECT]: 1 }[bytes[0]!];
  const body = bytes.subarray(bodyAt, end).subarray(0, kept);
  return [`${bytes.toString('hex', 0, 1)} ${body.toString('hex')}`, ...comparable(bytes.subarray(end))];
}

/** Returns the function that waits for the next packet, or else says `closed` or `nothing`. */
function readerOf(socket: Socket): () => Promise<string> {
  let bytes = Buffer.alloc(0);
  let wake = (): void => undefined;
  socket.on('error', () => undefined).on('close', () => wake());
  socket.on('data', (chunk: Buffer) => {
    bytes = Buffer.concat([bytes, chunk]);
    if (split(bytes) !== undefined) wake();
  });
  return async () => {
    if (split(bytes) === undefined && !socket.closed)
      await new Promise<void>((resolve) => setTimeout((wake = resolve), ANSWER_MS_MAX).unref());
    const end = split(bytes)?.end ?? 0;
    const [packet] = comparable(bytes.subarray(0, end));
    bytes = bytes.subarray(end);
    return packet ?? (socket.closed ? 'closed' : 'nothing');
  };
}

/** Returns the first difference. */
async function play(port: number, clientId: string, sequence: Sequence): Promise<string | undefined> {
  const { ver: protocolVersion = 4, connect: connects = true, expect_disconnect: closes = true } = sequence;
  const protocolId = protocolVersion === 3 ? 'MQIsdp' : 'MQTT';
  const hello = generate({ cmd: 'connect', clientId, keepalive: 60, protocolId, protocolVersion });
  const exchange = (sent: string, answer: string): Step[] => [
    { type: 'send', payload: sent },
    { type: 'recv', payload: answer },
  ];
  const steps = [
    ...(connects ? exchange(hello.toString('hex'), '20 02 00 00') : []),
    ...sequence.msgs,
    ...(closes ? [] : exchange('c0 00', 'd0 00')),
  ];
  const socket = connect({ host: '127.0.0.1', port, noDelay: true });
  const next = readerOf(socket);
  const differs = async (expected: string): Promise<string | undefined> => {
    const got = await next();
    return got === expected ? undefined : `expected ${expected}, got ${got}`;
  };
  try {
    await once(socket, 'connect');
    for (const step of steps) {
      if (step.type === 'publish') {
        const helper = await connectAsync({ host: '127.0.0.1', port, reconnectPeriod: 0 });
        await helper.publishAsync(step.topic, step.payload, { qos: step.qos });
        await helper.endAsync();
      } else if (step.type === 'send') socket.write(bytesOf(step.payload));
      else
        for (const expected of comparable(bytesOf(step.payload))) {
          const difference = await differs(expected);
          if (difference !== undefined) return difference;
        }
    }
    return closes ? await differs('closed') : undefined;
  } finally {
    socket.destroy();
  }
}

export const MOSQUITTO: Suite = {
  name: 'mosquitto',
  commit: 'fb9b1153924ae0e2dfb3bcb4266ee5bb49a5c515',
  path: 'test/broker/data',
  differences: [
    {
      tests: /expected e0 8[12], got e0 8[12]$/,
      cause:
        'Both close the connection, one with 0x81 (Malformed Packet) and the other with 0x82 (Protocol Error).',
    },
    {
      tests: /^v5.*expected closed, got (20 0081|e0 8[12])$/,
      cause: 'Polymq sends the reason code before it closes the connection.',
    },
    {
      tests: /expected (62|70) 0001, got (62|70) 000192$/,
      cause: 'The answer to an unknown packet identifier has 0x92 (Packet Identifier not found).',
    },
    {
      tests: /PUBLISH ALLOWED PROPERTIES subscription-identifier.*got e0 82$/,
      cause: "The standard forbids a subscription identifier in a client's PUBLISH.",
    },
  ],
  run: (folder) =>
    withBroker(CONFIG, async (port) => {
      const results: Result[] = [];
      for (const file of readdirSync(folder).filter((name) => name.endsWith('.json'))) {
        const groups = JSON.parse(readFileSync(join(folder, file), 'utf8')) as readonly {
          readonly group: string;
          readonly disable?: boolean;
          readonly tests: readonly Sequence[];
        }[];
        for (const { group, tests } of groups.filter(({ disable }) => disable !== true))
          for (const sequence of tests) {
            const test = `${group} ${sequence.name}`;
            results.push({ test, failure: await play(port, test, sequence) });
          }
      }
      return results;
    }),
};
