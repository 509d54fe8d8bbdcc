import { once } from 'node:events';
import { gzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { Event, QueueMessagesBatchRequest } from '../../../src/connectors/native/wire/messages.ts';
import { token } from '../security/secured-server.ts';
import { methodFrame } from '../../support/protocol-helpers/amqp-frames.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { grpcMessage, openHttp, openHttp2, sendHttp } from '../../support/protocol-helpers/raw-requests.ts';
import { useServer } from '../../support/broker/server.ts';

const amqp = { managementEnable: true, managementPort: 0, webSocketEnable: true, webSocketPort: 0 };
const BATCH = '/kubemq.kubemq/SendQueueMessagesBatch';
const PUBLISH = '/google.pubsub.v1.Publisher/Publish';
const GZIP = { 'grpc-encoding': 'gzip' };
const SQS_JSON = { 'x-amz-target': 'AmazonSQS.SendMessage' };
const FORM = { 'content-type': 'application/x-www-form-urlencoded' };

/** Repeats an empty field with this tag. */
const emptyFields = (tag: number, count: number): Buffer => Buffer.alloc(2 * count, Buffer.from([tag, 0]));
const gzipMessage = (bytes: Buffer): Buffer => grpcMessage(gzipSync(bytes), true);

describe('with authentication on', () => {
  const server = useServer({
    config: {
      authentication: {
        enable: true,
        jwtConfig: { key: 'a secret that is long enough for every algorithm: 0123456789abcdef' },
      },
      connectors: { amqp, aws: { credentials: [{ accessKeyId: 'known', secretAccessKey: 'secret' }] } },
    },
  });
  const port = (name: string): number => server().address(name).port;
  const signedBy = (key: string, at = new Date()): Record<string, string> => {
    const time = at.toISOString().replace(/[-:]|\.\d{3}/g, '');
    const scope = `${key}/${time.slice(0, 8)}/us-east-1/sqs/aws4_request`;
    const authorization = `AWS4-HMAC-SHA256 Credential=${scope}, SignedHeaders=host, Signature=${'0'.repeat(64)}`;
    return { authorization, 'x-amz-date': time };
  };
  const bad = { authorization: 'Bearer forged' };

  it.each([
    ['native-rest', 'POST /queue/send_batch', {}, /^401 /],
    ['native-rest', 'POST /queue/send_batch', bad, /^401 /],
    ['native-rest', 'POST /nowhere', {}, /^404 /],
    ['native-rest', 'GET /ping', {}, /^413 /],
    ['gcp', 'POST /v1/projects/p/topics/t:publish', {}, /^401 .*UNAUTHENTICATED/],
    ['gcp', 'POST /v1/projects/p/topics/t:publish', bad, /^401 /],
    ['gcp', 'POST /nowhere', {}, /^404 /],
    ['aws', 'POST /', SQS_JSON, /^403 .*MissingAuthenticationToken/],
    ['aws', 'POST /', FORM, /^403 .*MissingAuthenticationToken/s],
    ['aws', 'POST /', { ...SQS_JSON, ...signedBy('stranger') }, /^403 .*security token/],
    ['aws', 'POST /', { ...FORM, ...signedBy('known', new Date(1e12)) }, /^403 .*Signature expired/s],
    ['amqp-management', 'POST /api/definitions', {}, /^401 /],
    ['api', 'POST /api/v1/queues/q/messages', {}, /^401 /],
  ])('%s answers %s with %j before the body is sent', async (name, line, headers, answer) => {
    expect(await openHttp(port(name), line, 5_000_000, headers).answer).toMatch(answer);
  });

  it.each([
    ['native-grpc', BATCH, {}, /^grpc 16 /],
    ['native-grpc', BATCH, bad, /^grpc 16 /],
    ['native-grpc', '/kubemq.kubemq/QueuesUpstream', bad, /^grpc 16 /],
    ['gcp', PUBLISH, {}, /^grpc 16 /],
    ['gcp', '/v1/projects/p/topics/t:publish', { ...bad, 'content-type': 'application/json' }, /^401 /],
  ])('%s answers %s with %j over HTTP/2 before the body is sent', async (name, path, headers, answer) => {
    expect(await openHttp2(port(name), path, headers).answer).toMatch(answer);
  });

  it.each(['/kubemq.kubemq/Ping', '/grpc.health.v1.Health/Check'])(
    'inflates only a small message for %s',
    async (path) => {
      const { stream, answer } = openHttp2(port('native-grpc'), path, GZIP);
      stream.end(gzipMessage(emptyFields(0x12, 100_000)));
      expect(await answer).toMatch(/^grpc 3 .*16384/);
    },
  );

  it('stops reading a chunked form without a signature', async () => {
    const { stream, answer } = openHttp(port('aws'), 'POST /', undefined, FORM);
    stream.write('a'.repeat(20_000));
    expect(await answer).toMatch(/^403 .*MissingAuthenticationToken/s);
  });

  it('verifies the signature of a large form before it parses the form', async () => {
    const answer = await sendHttp(port('aws'), 'POST /', '%'.repeat(20_000), {
      ...FORM,
      ...signedBy('known'),
    });
    expect(answer).toMatch(/^403 .*SignatureDoesNotMatch/s);
  });

  it('keeps the order of a stream that is sent while its token is verified and its messages are inflated', async () => {
    const headers = { ...GZIP, authorization: await token('new') };
    const { stream, answer } = openHttp2(port('native-grpc'), '/kubemq.kubemq/SendEventsStream', headers);
    const event = (eventId: string, bytes: number): Buffer =>
      Event.encode({ eventId, clientId: 'c', channel: 'ordered', store: true, body: Buffer.alloc(bytes) });
    stream.write(gzipMessage(event('first', 2_000_000)));
    stream.write(grpcMessage(event('second', 100_000)));
    stream.end(gzipMessage(event('third', 1)));
    expect(await answer).toMatch(/^grpc 0 .*first.*second.*third/s);
  });

  it('closes an AMQP connection that publishes before its login, without waiting for the body', async () => {
    const raw = await RawAmqp.dial(port('amqp'));
    onTestFinished(() => raw.close());
    raw.write(Buffer.from('AMQP\x00\x00\x09\x01', 'latin1'));
    await raw.answer();
    raw.write(
      methodFrame(1, 'basic.publish', {
        ticket: 0,
        exchange: '',
        routingKey: 'q',
        mandatory: false,
        immediate: false,
      }),
    );
    expect(await raw.answer()).toMatch(/^CONN 504 /);
  });

  it('closes an AMQP WebSocket that begins a large message before its login', async () => {
    const socket = new WebSocket(`ws://127.0.0.1:${port('amqp-websocket')}`, 'amqp').on(
      'error',
      () => undefined,
    );
    await once(socket, 'open');
    socket.send(Buffer.alloc(200_000), { fin: false });
    expect((await once(socket, 'close'))[0]).toBe(1009);
  });
});

describe('limits on counts and depth', () => {
  const server = useServer({ config: { connectors: { amqp } } });
  const port = (name: string): number => server().address(name).port;
  const call = (name: string, path: string, request: Buffer): Promise<string> => {
    const { stream, answer } = openHttp2(port(name), path, GZIP);
    stream.end(gzipMessage(request));
    return answer;
  };

  it.each([
    ['native-grpc', BATCH, 0x12, 2_000_000, /^grpc 3 .*more than 1000000 fields/],
    ['native-grpc', BATCH, 0x12, 20_001, /^grpc 3 .*at most 20000 messages/],
    ['native-grpc', '/kubemq.kubemq/QueuesUpstream', 0x12, 30_000, /^grpc 0 .*at most 20000 messages/s],
    ['native-grpc', '/kubemq.kubemq/SendEvent', 0x3a, 2_000_000, /^grpc 3 .*fields/],
    ['native-grpc', '/kubemq.kubemq/QueuesDownstream', 0x48, 200_000, /^grpc 3 .*100000 fields/],
    ['native-grpc', '/grpc.health.v1.Health/Check', 0x0a, 2_000_000, /^grpc 3 .*fields/],
    ['gcp', PUBLISH, 0x12, 2_000_000, /^grpc 3 .*more than 330000 fields/],
    ['gcp', '/google.pubsub.v1.Subscriber/StreamingPull', 0x12, 2_000_000, /^grpc 3 .*fields/],
    ['gcp', '/google.pubsub.v1.Publisher/CreateTopic', 0x12, 100_000, /^grpc 3 .*more than 25000 fields/],
  ])('%s refuses %s with the field %i repeated %i times', async (...row) => {
    const [name, path, tag, count, answer] = row;
    expect(await call(name, path, emptyFields(tag, count))).toMatch(answer);
  });

  describe.each([
    ['native-rest', 'POST /queue/send_batch', {}],
    ['gcp', 'POST /v1/projects/p/topics/topic:publish', {}],
    ['gcp', 'PUT /v1/projects/p/topics/topic', {}],
    ['aws', 'POST /', SQS_JSON],
    ['amqp-management', 'PUT /api/queues/%2F/q', {}],
    ['api', 'POST /api/v1/queues/q/messages', {}],
  ])('%s, %s', (name, line, headers) => {
    it('refuses too many values', async () => {
      const body = `{"messages":[${'{},'.repeat(100_000)}{}]}`;
      expect(await sendHttp(port(name), line, body, headers)).toMatch(/^400 .*has more than \d+/s);
    });

    it('refuses deep nesting', async () => {
      const body = `{"messages":${'['.repeat(100_000)}${']'.repeat(100_000)}}`;
      expect(await sendHttp(port(name), line, body, headers)).toMatch(/^400 .*nested too deeply/s);
    });
  });

  it('answers a WebSocket message that is nested too deeply with an error', async () => {
    const socket = new WebSocket(`ws://127.0.0.1:${port('native-rest')}/send/stream`);
    onTestFinished(() => socket.terminate());
    await once(socket, 'open');
    socket.send('['.repeat(100_000));
    expect(String((await once(socket, 'message'))[0])).toContain('nested too deeply');
  });

  it('reads a very long number once, not once from each digit', async () => {
    const body = `{"Partition":${'1'.repeat(1_000_000)}.5}`;
    expect(await sendHttp(port('native-rest'), 'POST /queue/send', body)).toMatch(/^400 .*32-bit integer/s);
  });

  it('accepts a full native batch with tags', async () => {
    const tags = new Map(Array.from({ length: 10 }, (_, at) => [`key${at}`, 'value']));
    const message = { clientId: 'c', channel: 'full', body: Buffer.from('x'), tags };
    const batch = QueueMessagesBatchRequest.encode({ messages: Array<typeof message>(10_000).fill(message) });
    expect(await call('native-grpc', BATCH, batch)).toMatch(/^grpc 0 /);
    expect(await sendHttp(port('native-rest'), 'GET /queue/info?queue_name=full', '')).toMatch(
      /"Waiting": 10000/,
    );
  });

  it('accepts the most messages and attributes that Pub/Sub allows, compressed', async () => {
    const attributes = Object.fromEntries(Array.from({ length: 100 }, (_, at) => [`k${at}`, 'v']));
    const body = gzipSync(JSON.stringify({ messages: Array(1000).fill({ data: 'eA==', attributes }) }));
    await sendHttp(port('gcp'), 'PUT /v1/projects/p/topics/full', '{}');
    const headers = { 'content-encoding': 'gzip' };
    expect(await sendHttp(port('gcp'), 'POST /v1/projects/p/topics/full:publish', body, headers)).toMatch(
      /^200 /,
    );
  });
});
