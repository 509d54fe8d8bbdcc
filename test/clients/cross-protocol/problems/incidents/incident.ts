import { expect } from 'vitest';
import type { CONNECTORS } from '../../../../../src/app/connector-list.ts';
import type { Client, Consumer, Delivery, Protocol } from '../../../../support/uniform-clients/client.ts';
import { take, type Scene } from '../scene.ts';

export interface Incident {
  /** What the problem must say. */
  readonly expected: object;
  /** The queue from which the problem's connection must be taking messages. */
  readonly channel?: string;
  /** What the clients do before each step of the clock. */
  readonly meanwhile?: () => Promise<unknown>;
  /** Messages are being lost, so the first sample must show the problem. */
  readonly isUrgent?: true;
  repair(): Promise<unknown>;
}

export type Cause = (scene: Scene) => Promise<Incident>;

/** The ways to cause a problem, by their titles, or the reason why the connector cannot have it. */
type Cell = Readonly<Record<string, Cause>> | string;

export type Row = Record<(typeof CONNECTORS)[number]['name'], Cell>;

export const saying = (pattern: RegExp): unknown => expect.stringMatching(pattern);
export const LONG_LEASE = { leaseMs: 300_000 };

/** The sender has a connection of its own, so that naming it would be wrong. */
export async function open<C extends Client>(scene: Scene, protocol: Protocol<C>, options: object) {
  const sender = await scene.connect(protocol);
  await sender.create(scene.name, options);
  return { sender, receiver: await scene.connect(protocol), channel: protocol.channelOf(scene.name) };
}

export async function finish(consumer: Consumer, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await consumer.ack(await take(consumer, 1));
}

/** A consumer that gives back what it has and takes it again, before each step. */
export async function failingOn(consumer: Consumer, count: number, times: number) {
  let held: Delivery[] = await take(consumer, count);
  const meanwhile = async (): Promise<void> => {
    await consumer.release(held);
    held = await take(consumer, count);
  };
  for (let i = 1; i < times; i++) await meanwhile();
  return { meanwhile, first: held[0]!, succeed: () => consumer.ack(held) };
}
