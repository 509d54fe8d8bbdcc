import { once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { silentLog, type Log } from '../../../src/base/log.ts';
import { ClusterBroker } from '../../../src/cluster/facade/cluster-broker.ts';
import { ConnectorAccess } from '../../../src/connectors/amqp/access/connector-access.ts';
import { ClusterPlacement } from '../../../src/cluster/facade/cluster-placement.ts';
import { InProcessClient } from '../../../src/connectors/amqp/management/in-process-client.ts';
import { MEMBERSHIP } from '../../../src/connectors/amqp/topology/sharing.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { LinkClient } from '../../support/protocol-helpers/amqp10-links.ts';
import { RawStomp } from '../../support/protocol-helpers/raw-stomp.ts';
import {
  clientOf,
  manage,
  startLocalNode,
  type AmqpClient,
  type LocalNode,
} from '../../support/cluster/amqp-nodes.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { balanced } from '../../support/cluster/test-cluster.ts';

const NOT_NOW = new BrokerError('unavailable', 'Not now');

describe.skipIf(natsMissing !== undefined)('AMQP on a node that is cut off', () => {
  const errors: string[] = [];
  const warnings: string[] = [];
  const log: Log = {
    ...silentLog,
    warn: (message) => void warnings.push(message),
    error: (message) => void errors.push(message),
    child: () => log,
  };
  let nats: NatsServers;
  let node: LocalNode;
  let admin: AmqpClient;
  beforeAll(async () => {
    nats = await startNats();
    node = await startLocalNode({ log, nats: { url: nats.url } });
    await balanced([node]);
    admin = await clientOf(node);
  });
  afterEach(() => {
    vi.restoreAllMocks();
    expect(errors.splice(0)).toEqual([]);
  });
  afterAll(async () => {
    await node.stop(0);
    await nats.stop();
  });

  describe.each<[string, (client: LinkClient, path: string) => Promise<unknown>]>([
    ['sender', (client, path) => client.sender(path)],
    ['receiver', (client, path) => client.receiver(path)],
    ['request', async (client, path) => expect((await client.manage('GET', path)).status).toBe('200')],
  ])('an AMQP 1.0 %s', (name, use) => {
    async function connect(): Promise<LinkClient> {
      const client = await LinkClient.connect(node.port('amqp'));
      onTestFinished(() => client.wire.destroy());
      await client.manage('GET', '/queues/missing');
      return client;
    }

    it('finds a queue of which the node learns while it catches up', async () => {
      const client = await connect();
      vi.spyOn(ClusterPlacement.prototype, 'current').mockImplementationOnce(async () => {
        await admin.channel.assertQueue(name);
      });
      await use(client, `/queues/${name}`);
    });

    it('is told to reconnect if the node cannot catch up', async () => {
      const client = await connect();
      vi.spyOn(ClusterPlacement.prototype, 'current').mockRejectedValueOnce(NOT_NOW);
      await expect(use(client, '/queues/missing')).rejects.toThrow(/^connection amqp:connection:forced/);
    });
  });

  it('closes a connection whose new secret it cannot check', async () => {
    const { connection } = await clientOf(node);
    vi.spyOn(ConnectorAccess.prototype, 'refresh').mockRejectedValueOnce(NOT_NOW);
    const failed = once(connection, 'error');
    connection.updateSecret(Buffer.from('guest'), 'renewed').catch(() => undefined);
    expect(await failed).toMatchObject([{ code: 506 }]);
  });

  it("logs no internal error for the management API's client", async () => {
    const call = vi.spyOn(InProcessClient.prototype, 'call');
    await manage(node, 'queues/%2F/managed', 'PUT', {});
    (call.mock.contexts[0] as InProcessClient).onFailure(NOT_NOW);
    expect(errors).toEqual([]);
  });

  it('tells the consumers of each protocol that their leases are lost', async () => {
    await admin.channel.assertQueue('lost');
    const consume = vi.spyOn(ClusterBroker.prototype, 'consume');
    const { channel } = await clientOf(node);
    await channel.consume('lost', () => undefined);
    const stomp = await RawStomp.open(node.port('stomp'));
    onTestFinished(() => void stomp.socket.destroy());
    await stomp.call('CONNECT', ['accept-version:1.2']);
    await stomp.call('SUBSCRIBE', ['id:1', 'destination:/amq/queue/lost']);
    const client = await LinkClient.connect(node.port('amqp'));
    onTestFinished(() => client.wire.destroy());
    const link = await client.receiver('/queues/lost');
    const failed = once(channel, 'error');
    const ended = once(stomp.socket, 'close');
    for (const [request] of consume.mock.calls) request.onCancel(new BrokerError('lease-lost', 'Lost'));
    expect(String(await failed)).toMatch(/406.*messages were requeued/);
    expect((await stomp.next()).command).toBe('ERROR');
    await ended;
    expect((await link.end()).message).toMatch(/^link .*messages were requeued/);
  });

  it("does not cancel a subscription that loses its queue's leader while the node stops", async () => {
    const stomp = await RawStomp.open(node.port('stomp'));
    onTestFinished(() => void stomp.socket.destroy());
    await stomp.call('CONNECT', ['accept-version:1.2']);
    const consume = vi.spyOn(ClusterBroker.prototype, 'consume');
    await stomp.call('SUBSCRIBE', ['id:1', 'destination:/queue/jobs']);
    consume.mock.calls[0]![0].onCancel(NOT_NOW);
    await nextTurn();
    expect((await stomp.call('BEGIN', ['transaction:1'])).command).toBe('RECEIPT');
  });

  // It comes last, because it closes every connection.
  it('logs why it closes its connections when the others have given up on it', async () => {
    await node.broker.change([{ do: 'put', ...MEMBERSHIP, value: [] }]);
    await expect.poll(() => admin.closed).toMatch(/320.*cut off/);
    expect(warnings).toContainEqual(expect.stringMatching(/^Closing the AMQP and STOMP connections/));
  });
});
