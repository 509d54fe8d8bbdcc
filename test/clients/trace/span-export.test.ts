import { afterEach, describe, expect, it, vi } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import { RecordingLog } from '../../support/core/disk-store.ts';
import { SdkClients } from '../../support/protocol-helpers/sdk-clients.ts';
import { startServer } from '../../support/broker/server.ts';
import { Hook, queueArn } from '../aws/sns-rig.ts';

const TRACE_ID = '4bf92f3577b34da6a3ce929d0e0e4736';
const SPAN_ID = '00f067aa0ba902b7';
const traceparent = `00-${TRACE_ID}-${SPAN_ID}-01`;

interface Span {
  name: string;
  traceId: string;
  spanId: string;
  parentSpanId?: string;
  attributes: { key: string; value: { stringValue?: string } }[];
}

let collector: Hook;
afterEach(() => collector.stop());

/** Runs `act` against a broker that exports to the collector, and stops the broker, which flushes its spans. */
async function run(
  otel: ConfigOverrides['otel'],
  act: (sdk: SdkClients) => Promise<unknown>,
): Promise<string[]> {
  const log = new RecordingLog();
  const running = await startServer({
    alone: true,
    log,
    config: { otel: { exporterOtlpEndpoint: collector.url, ...otel } },
  });
  const sdk = new SdkClients(running);
  await act(sdk).finally(() => sdk.close());
  await running.stop();
  return log.lines
    .filter(({ level, message }) => level === 'warn' && message.includes('spans'))
    .map(({ message }) => message);
}

async function spansOf(act: (sdk: SdkClients) => Promise<unknown>): Promise<Span[]> {
  collector = await Hook.start();
  await run({ exporterOtlpProtocol: 'http/json' }, act);
  return collector.posts.flatMap(
    ({ body }) => JSON.parse(body).resourceSpans[0].scopeSpans[0].spans as Span[],
  );
}

const attributesOf = (span?: Span) =>
  Object.fromEntries(span?.attributes.map(({ key, value }) => [key, value.stringValue]) ?? []);
const sendOne = async (sdk: SdkClients, more = {}) =>
  sdk.queues.send(await sdk.queues.create({}, 'orders'), 'x', more);

describe('the export of spans', () => {
  it("shows a refused send as a failed send in the producer's trace", async () => {
    const spans = await spansOf(async (sdk) => {
      const url = await sdk.queues.create({}, 'orders');
      const MessageAttributes = { traceparent: { DataType: 'String', StringValue: traceparent } };
      await expect(
        sdk.queues.send(url.replace('orders', 'ordres'), 'x', { MessageAttributes }),
      ).rejects.toThrow();
    });
    expect(spans).toMatchObject([{ name: 'send ordres', traceId: TRACE_ID, status: { code: 2 } }]);
    expect(attributesOf(spans[0])).toMatchObject({
      'error.type': 'refused',
      'polymq.suggestion': 'sqs.orders',
    });
  });

  it("joins a fan-out to the producer's traceparent, with the messaging attributes", async () => {
    let id: string | undefined;
    const spans = await spansOf(async (sdk) => {
      const topic = await sdk.topics.create({}, 'news');
      const url = await sdk.queues.create({}, 'inbox');
      await sdk.topics.subscribe(topic, queueArn('inbox'));
      const MessageAttributes = { traceparent: { DataType: 'String', StringValue: traceparent } };
      id = (await sdk.topics.publish(topic, 'x', { MessageAttributes })).MessageId;
      await sdk.queues.receive(url, { WaitTimeSeconds: 20 });
    });
    const [send, ...later] = spans;
    expect(spans.map(({ name }) => name)).toEqual(['send news', 'enqueue inbox', 'receive inbox']);
    expect(send).toMatchObject({ traceId: TRACE_ID, parentSpanId: SPAN_ID });
    for (const span of later) expect(span).toMatchObject({ traceId: TRACE_ID, parentSpanId: send?.spanId });
    expect(attributesOf(send)).toMatchObject({
      'messaging.system': 'aws.sns',
      'messaging.operation.type': 'send',
      'messaging.destination.name': 'news',
      'messaging.message.id': id,
    });
    expect(attributesOf(later[1])).toMatchObject({
      'messaging.system': 'aws_sqs',
      'messaging.operation.type': 'receive',
    });
  });

  it("joins AWSTraceHeader and the attribute of Google's clients, and respects a producer that did not sample", async () => {
    const header = `Root=1-${TRACE_ID.slice(0, 8)}-${TRACE_ID.slice(8)};Parent=${SPAN_ID};Sampled=1`;
    const spans = await spansOf(async (sdk) => {
      for (const StringValue of [header, header.replace('Sampled=1', 'Sampled=0')])
        await sendOne(sdk, {
          MessageSystemAttributes: { AWSTraceHeader: { DataType: 'String', StringValue } },
        });
      await sdk.pubSubTopic('prices');
      const messages = [{ data: Buffer.from('x'), attributes: { googclient_traceparent: traceparent } }];
      await sdk.gcp.publisher.publish({ topic: 'projects/any/topics/prices', messages });
    });
    expect(spans.map(({ name }) => name)).toEqual([
      'send orders',
      'enqueue orders',
      'send prices',
      'enqueue prices-inbox',
    ]);
    expect(new Set(spans.map(({ traceId }) => traceId))).toEqual(new Set([TRACE_ID]));
  });

  it.each([
    ['', '', ['sampled', 'new']],
    ['nonsense', '', ['sampled', 'new']],
    ['always_on', '', ['sampled', 'unsampled', 'new']],
    ['always_off', '', []],
    ['traceidratio', '0', []],
    ['traceidratio', '-1', ['sampled', 'unsampled', 'new']],
    ['parentbased_always_off', '', ['sampled']],
    ['parentbased_traceidratio', '0', ['sampled']],
  ])('follows OTEL_TRACES_SAMPLER=%s with the argument "%s"', async (sampler, argument, expected) => {
    vi.stubEnv('OTEL_TRACES_SAMPLER', sampler).stubEnv('OTEL_TRACES_SAMPLER_ARG', argument);
    const parents = { sampled: traceparent, unsampled: traceparent.replace(/1$/, '0'), new: 'none' };
    const spans = await spansOf(async (sdk) => {
      for (const [queue, StringValue] of Object.entries(parents)) {
        const MessageAttributes = { traceparent: { DataType: 'String', StringValue } };
        await sdk.queues.send(await sdk.queues.create({}, queue), 'x', { MessageAttributes });
      }
    });
    expect(spans.flatMap(({ name }) => /^send (.*)/.exec(name)?.[1] ?? [])).toEqual(expected);
  });

  it.each([
    [{ OTEL_TRACES_SAMPLER: 'parentbased_ratio' }, ['OTEL_TRACES_SAMPLER']],
    [{ OTEL_TRACES_SAMPLER: 'traceidratio', OTEL_TRACES_SAMPLER_ARG: '25' }, ['OTEL_TRACES_SAMPLER_ARG']],
    [{ OTEL_TRACES_SAMPLER: 'traceidratio', OTEL_TRACES_SAMPLER_ARG: '1%' }, ['OTEL_TRACES_SAMPLER_ARG']],
    [{ OTEL_BSP_SCHEDULE_DELAY: '5s' }, ['OTEL_BSP_SCHEDULE_DELAY']],
    [{ OTEL_SPAN_LINK_COUNT_LIMIT: 'none' }, ['OTEL_SPAN_LINK_COUNT_LIMIT']],
    [{ OTEL_TRACES_SAMPLER: 'parentbased_traceidratio', OTEL_TRACES_SAMPLER_ARG: '1' }, []],
    [{ OTEL_TRACES_SAMPLER: '', OTEL_BSP_SCHEDULE_DELAY: ' ' }, []],
  ])('exports with %o, and warns that it ignores %o', async (variables, ignored) => {
    for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
    collector = await Hook.start();
    expect(await run({}, sendOne)).toEqual(
      ignored.map((name) => expect.stringContaining(`ignores ${name}=`)),
    );
    expect(collector.posts).toHaveLength(1);
  });

  it("follows OpenTelemetry's variables for batches and limits", async () => {
    vi.stubEnv('OTEL_BSP_MAX_EXPORT_BATCH_SIZE', '1').stubEnv('OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT', '3');
    const spans = await spansOf(sendOne);
    expect([spans.length, collector.posts.length]).toEqual([2, 2]);
    expect(attributesOf(spans[0])['messaging.destination.name']).toBe('ord');
  });

  it('takes the name of the service and further attributes from the variables', async () => {
    vi.stubEnv('OTEL_RESOURCE_ATTRIBUTES', 'service.name=other,team=blue').stubEnv(
      'OTEL_SERVICE_NAME',
      'orders',
    );
    await spansOf(sendOne);
    const { resource } = JSON.parse(collector.posts[0]!.body).resourceSpans[0];
    expect(attributesOf(resource)).toMatchObject({ 'service.name': 'orders', team: 'blue' });
  });

  it('uses protobuf by default, and warns once when the collector refuses', async () => {
    collector = await Hook.start();
    collector.answer = () => 400;
    expect(await run({}, sendOne)).toEqual([expect.stringContaining('Failed to export spans')]);
    expect(collector.posts[0]).toMatchObject({
      path: '/v1/traces',
      headers: { 'content-type': 'application/x-protobuf' },
    });
  });

  it.each([{ exporterOtlpProtocol: 'grpc' }, { exporterOtlpEndpoint: 'collector' }])(
    'starts with a warning for %o',
    async (otel) => {
      collector = await Hook.start();
      expect(await run(otel, sendOne)).toEqual([expect.stringContaining('No spans are exported')]);
      expect(collector.posts).toEqual([]);
    },
  );
});
