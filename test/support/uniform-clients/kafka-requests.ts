/* Single Kafka requests, for what kafkajs cannot do: pipelined idempotent batches, static members and stable offsets. */
import type { ApiName, Requests, Responses } from '../../../src/connectors/kafka/wire/codec.ts';
import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import type { Complete, Sparse } from '../../../src/connectors/kafka/wire/schema.ts';
import { KafkaWireClient } from '../protocol-helpers/kafka-wire.ts';
import type { KafkaTarget } from './kafka-cluster.ts';
import type { KafkaClient } from './kafka.ts';

/** An error code in a response. */
export class Refusal extends Error {
  readonly code: number;

  constructor(request: string, code: number) {
    super(`${request} failed with ${Object.entries(ErrorCode).find(([, one]) => one === code)?.[0] ?? code}`);
    this.code = code;
  }
}

/** Sends a request in the tick of the call. Rejects with a Refusal if the response has any error code. */
export type Send = <Name extends ApiName>(
  name: Name,
  version: number,
  body: Sparse<Requests[Name]>,
) => Promise<Complete<Responses[Name]>>;

/** By kafkajs's object for the node. */
const wires = new WeakMap<object, KafkaWireClient>();

/** Connects to the leader of one of the topic's partitions, or to the coordinator. */
export async function requestsTo(
  { cluster }: KafkaClient,
  topic: string,
  target: KafkaTarget,
): Promise<Send> {
  const node = await cluster.findNode(topic, target);
  const { connectionPool } = node as unknown as { connectionPool: { host: string; port: number } };
  const wire = wires.get(node) ?? new KafkaWireClient(cluster.openSocket(connectionPool));
  wires.set(node, wire);
  return async (name, version, body) => {
    const response = await wire.call(name, version, body).catch((error: unknown) => {
      if (wire.socket.destroyed) throw error;
      throw new TypeError(`The response to ${name} is malformed: ${String(error)}`);
    });
    const code = errorIn(response);
    if (code !== 0) throw new Refusal(name, code);
    return response;
  };
}

/** The first error code anywhere in a response, or 0. */
function errorIn(value: unknown): number {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return 0;
  const codes = Object.entries(value).map(([key, one]) =>
    /errorCode$/i.test(key) ? Number(one) : errorIn(one),
  );
  return codes.find((code) => code !== 0) ?? 0;
}
