import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { CatalogAccess } from '../../../src/cluster/catalog/catalog-access.ts';
import { ClusterPlacement } from '../../../src/cluster/facade/cluster-placement.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { startNatsNode } from '../../support/cluster/nats-node.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';

const NOT_NOW = new BrokerError('unavailable', 'Not now');

describe.skipIf(natsMissing !== undefined)('a node whose catalog is behind', { timeout: 120_000 }, () => {
  async function start() {
    const nats = await startNats();
    onTestFinished(() => nats.stop());
    const config = {
      authentication: { enable: true, users: [{ name: 'admin', admin: true, password: 'admin-secret' }] },
      connectors: { aws: { enable: true, port: 0 }, amqp: { enable: true, port: 0 } },
    };
    const node = await startNatsNode({ url: nats.url, partitions: 2, leaseMs: 20_000 }, { config });
    onTestFinished(() => void vi.restoreAllMocks());
    return node;
  }

  it("does not ask for an AMQP 0-9-1 client's password", async () => {
    const raw = await RawAmqp.dial((await start()).address('amqp').port);
    vi.spyOn(ClusterPlacement.prototype, 'current').mockRejectedValue(NOT_NOW);
    raw.write(Buffer.from('AMQP\x00\x00\x09\x01', 'latin1'));
    expect(await raw.answer()).toBe('EOF');
  });

  it("does not call an AWS access key unknown before the request's body has arrived", async () => {
    const { port } = (await start()).address('aws');
    const statusOfHead = async (): Promise<number | undefined> => {
      const scope = 'added-lately/20270101/us-east-1/sqs/aws4_request';
      const headers = {
        authorization: `AWS4-HMAC-SHA256 Credential=${scope}, SignedHeaders=host, Signature=${'0'.repeat(64)}`,
        'x-amz-date': '20270101T000000Z',
        'x-amz-target': 'AmazonSQS.ListQueues',
        'content-length': 2,
      };
      const sent = request({ host: '127.0.0.1', port, method: 'POST', headers, agent: false });
      sent.on('error', () => undefined).flushHeaders();
      const [{ statusCode }] = (await once(sent, 'response')) as [IncomingMessage];
      sent.destroy();
      return statusCode;
    };
    expect(await statusOfHead()).toBe(403);
    vi.spyOn(CatalogAccess.prototype, 'current').mockRejectedValue(NOT_NOW);
    expect(await statusOfHead()).toBe(503);
  });
});
