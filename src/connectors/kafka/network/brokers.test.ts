import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { channelName } from '../../../core/channel-name.ts';
import { ON_CONTROLLER } from '../../../core/ports/placement.ts';
import { settings } from '../config.ts';
import { Brokers } from './brokers.ts';

const socket = { localAddress: '10.0.0.1', localPort: 9092, remoteAddress: '10.0.0.9' };
const LOGS = Array.from({ length: 20 }, (_, i) => channelName(`log-${i}`));

/** The view of a node whose cluster has these hosts, by node id. Node `a` leads the controller, and node `b` all logs. */
function viewOf(hosts: Record<string, string>, advertisedHost = 'own') {
  const { kafka } = v.parse(settings, {
    connectors: { kafka: { advertisedHost, externalSchemaRegistry: {} } },
  }).connectors;
  const endpoints = new Map(Object.entries(hosts).map(([node, host]) => [node, { host, port: 9092 }]));
  const brokers = new Brokers(kafka, {
    leadsController: false,
    layoutOf: () => ({ endpoints, leaderOf: (target) => (target === ON_CONTROLLER ? 'a' : 'b') }),
  });
  const view = brokers.viewOf({ listener: 'kafka', socket });
  const hostOf = (id: number) => view.brokers.find(({ nodeId }) => nodeId === id)?.host;
  return { ...view, leaders: LOGS.map((log) => hostOf(view.leaderOf(log))) };
}

describe("a cluster's brokers", () => {
  it('keep their ids when nodes restart or leave', () => {
    const before = viewOf({ a: 'one', b: 'two', c: 'three' }).brokers;
    expect(new Set(before.map(({ nodeId }) => nodeId)).size).toBe(3);
    expect(viewOf({ x: 'three', y: 'one', z: 'two', b: 'two' }).brokers).toEqual(before);
    expect(before).toContainEqual(viewOf({ c: 'three' }).controller);
  });

  it('have distinct ids even if their addresses have the same hash', () => {
    // Among so many, some do.
    const hosts = Object.fromEntries(Array.from({ length: 4_000 }, (_, i) => [i, `node-${i}`]));
    expect(new Set(viewOf(hosts).brokers.map(({ nodeId }) => nodeId)).size).toBe(4_000);
  });

  it('stand in for a leader that has no address, in the same way on every node', () => {
    const view = viewOf({ c: 'three', d: 'four' });
    expect(new Set(view.leaders)).toEqual(new Set(['three', 'four']));
    expect(view.brokers).toContain(view.controller);
    expect(viewOf({ d: 'four', c: 'three' }).leaders).toEqual(view.leaders);
  });

  it('are this node alone if no node has an address, or if this one advertises no host', () => {
    expect(viewOf({}).brokers).toMatchObject([{ host: 'own', port: 9092 }]);
    expect(viewOf({ a: 'one' }, '').brokers).toEqual([{ nodeId: 1, host: '10.0.0.1', port: 9092 }]);
  });
});
