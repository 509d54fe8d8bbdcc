import { Client, credentials, status, type ServiceError } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { connectClients, topicName, type Clients } from './clients.ts';

const MIB = 2 ** 20;
const INVALID = { code: status.INVALID_ARGUMENT };

describe('a request that can never succeed gets a status that clients do not retry', () => {
  const server = useServer({
    connectors: ['gcp'],
    config: { connectors: { pubSub: { maxMessageBytes: MIB } } },
  });
  const topic = topicName('hopeless');
  let clients: Clients;
  beforeAll(async () => {
    clients = connectClients(server().address('gcp').port);
    await clients.publisher.createTopic({ name: topic });
  });
  afterAll(() => clients.close());

  /** Publishes an encoded request. */
  function publish(request: Buffer, options: object = {}): Promise<number | undefined> {
    const client = new Client(
      `127.0.0.1:${server().address('gcp').port}`,
      credentials.createInsecure(),
      options,
    );
    onTestFinished(() => client.close());
    const same = (bytes: Buffer): Buffer => bytes;
    return new Promise((resolve) => {
      const ended = (error: ServiceError | null): void => resolve(error?.code);
      client.makeUnaryRequest('/google.pubsub.v1.Publisher/Publish', same, same, request, ended);
    });
  }

  it.each([1.5, 4])('an ordered publish of %d MiB', async (size) => {
    const ordered = clients.pubsub.topic('hopeless', { messageOrdering: true });
    const message = { data: Buffer.alloc(size * MIB), orderingKey: 'k' };
    await expect(ordered.publishMessage(message)).rejects.toMatchObject(INVALID);
  });

  it('a publish that inflates beyond the limit', async () => {
    const gzip = { 'grpc.default_compression_algorithm': 2 };
    expect(await publish(Buffer.alloc(4 * MIB), gzip)).toBe(status.INVALID_ARGUMENT);
  });

  it('a publish with a string that is not UTF-8', async () => {
    expect(await publish(Buffer.from([0x0a, 0x01, 0xff]))).toBe(status.INVALID_ARGUMENT);
  });

  it('a publish over REST', async () => {
    const body = JSON.stringify({ messages: [{ data: Buffer.alloc(4 * MIB).toString('base64') }] });
    expect(
      (await fetch(`${urlOf(server(), 'gcp')}/v1/${topic}:publish`, { method: 'POST', body })).status,
    ).toBe(400);
  });

  it('a definition that is too large to store', async () => {
    const policy = { bindings: [{ role: 'roles/viewer', members: [`user:${'a'.repeat(MIB)}@example.com`] }] };
    const url = `${urlOf(server(), 'gcp')}/v1/${topic}:setIamPolicy`;
    const response = await fetch(url, { method: 'POST', body: JSON.stringify({ policy }) });
    expect(await response.json()).toMatchObject({ error: { code: 400, status: 'INVALID_ARGUMENT' } });
  });
});
