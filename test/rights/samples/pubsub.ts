import { once } from 'node:events';
import { fromBinary, fromJson, toBinary, toJson, type JsonObject } from '@bufbuild/protobuf';
import { Client, credentials, Metadata } from '@grpc/grpc-js';
import { PUBSUB_ACCESS } from '../../../src/connectors/gcp/requests/declarations.ts';
import { REST_ROUTES } from '../../../src/connectors/gcp/rest/routes.ts';
import { callOf, METHODS } from '../../clients/security/pubsub-calls.ts';
import { callHttp } from '../http.ts';
import {
  audited,
  filtered,
  guarded,
  keep,
  open,
  step,
  type Protocol,
  type Sample,
  type Step,
} from '../sample.ts';

function rest(name: string, request: JsonObject): Step {
  return step(name, request, (caller, input) => {
    const { verb, url, body } = callOf(name, input);
    return callHttp(caller, 'gcp', { line: `${verb} ${url}`, body });
  });
}

function grpc(name: string, request: JsonObject): Step {
  const method = METHODS.get(name)!;
  const path = `/${method.parent.typeName}/${name}`;
  const encode = (json: JsonObject) => Buffer.from(toBinary(method.input, fromJson(method.input, json)));
  const decode = (bytes: Buffer) => toJson(method.output, fromBinary(method.output, bytes));
  return step(name, request, async (caller, input) => {
    const client = caller.scene
      .as('root')
      .reuse('gcp', () => new Client(`127.0.0.1:${caller.port('gcp')}`, credentials.createInsecure()));
    caller.track(() => client.close());
    const metadata = Metadata.fromHttp2Headers({ authorization: `Bearer ${caller.token}` });
    if (method.methodKind === 'unary')
      return new Promise((resolve, reject) =>
        client.makeUnaryRequest(path, encode, decode, input, metadata, (error, answer) =>
          error ? reject(error) : resolve(answer),
        ),
      );
    const call = client.makeBidiStreamRequest(path, encode, decode, metadata).on('error', () => undefined);
    call.write(input);
    return once(call, 'data').finally(() => call.cancel());
  });
}

const project = 'projects/p';
const topic = `${project}/topics/$a`;
const shared = `${project}/topics/$shared`;
const subscription = `${project}/subscriptions/$b`;
const snapshot = `${project}/snapshots/$c`;
const schema = `${project}/schemas/$d`;
const labels = { note: '$secret' };
const relabel = (field: string, name: string) => ({
  [field]: { name, labels: { x: 'y' } },
  updateMask: 'labels',
});
const avro = (doc: string) => ({
  type: 'AVRO',
  definition: JSON.stringify({ type: 'record', name: 'R', doc, fields: [] }),
});
const schemaSettings = { schema, encoding: 'JSON' };
const pushConfig = { pushEndpoint: '$hook/$secret' };
const deadLetterPolicy = { deadLetterTopic: `${project}/topics/$c`, maxDeliveryAttempts: 5 };
const transform = { javascriptUdf: { functionName: 'f', code: 'function f(m, c) { return m; }' } };

const makeTopic = rest('CreateTopic', { name: topic, labels });
const makeDeadLetters = rest('CreateTopic', { name: deadLetterPolicy.deadLetterTopic });
const subscribe = (fields: JsonObject = {}) =>
  rest('CreateSubscription', { name: subscription, topic, labels, ackDeadlineSeconds: 600, ...fields });
const update = (fields: JsonObject, updateMask: string) =>
  rest('UpdateSubscription', { subscription: { name: subscription, ...fields }, updateMask });
/** The other team may read the topic of this subscription. */
const subscribed = [rest('CreateTopic', { name: shared }), subscribe({ topic: shared })];
const ownSubscription = [makeTopic, subscribe()];
const publish = rest('Publish', { topic: shared, messages: [{ data: '$secret64' }] });
const pull = rest('Pull', { subscription, maxMessages: 1 });
const leased = [...subscribed, publish, keep({ receipt: 'receivedMessages.0.ackId' }, pull)];
const makeSnapshot = rest('CreateSnapshot', { name: snapshot, subscription, labels });
const snapped = [...subscribed, makeSnapshot];
const makeSchema = rest('CreateSchema', { parent: project, schemaId: '$d', schema: avro('$secret') });
const commit = rest('CommitSchema', { name: schema, schema: { name: schema, ...avro('second') } });
const revised = [keep({ revision: 'revisionId' }, makeSchema), commit];

const SAMPLES: readonly Sample[] = [
  guarded('manage gcp.$a', makeTopic),
  guarded(
    'manage gcp.$a, any gcp.schema.$d',
    rest('CreateTopic', { name: topic, schemaSettings }),
    makeSchema,
  ),
  guarded('manage gcp.$a', rest('UpdateTopic', relabel('topic', topic)), makeTopic),
  guarded(
    'manage gcp.$a, any gcp.schema.$d',
    rest('UpdateTopic', { topic: { name: topic, schemaSettings }, updateMask: 'schemaSettings' }),
    makeTopic,
    makeSchema,
  ),
  guarded('manage gcp.$shared', rest('DeleteTopic', { topic: shared }), ...subscribed),
  guarded('write gcp.$shared', publish, ...subscribed),
  ...['GetTopic', 'ListTopicSubscriptions', 'ListTopicSnapshots'].map((name) =>
    guarded('any gcp.$a', rest(name, { topic }), makeTopic),
  ),
  filtered('any gcp.$a', rest('ListTopics', { project }), makeTopic),
  filtered(
    'any gcp.$shared, any gcp.sub.$b',
    rest('ListTopicSubscriptions', { topic: shared }),
    ...subscribed,
  ),
  filtered('any gcp.$shared, any gcp.snapshot.$c', rest('ListTopicSnapshots', { topic: shared }), ...snapped),

  guarded('read gcp.$a, manage gcp.sub.$b', subscribe(), makeTopic),
  guarded('read gcp.$a, manage+read gcp.sub.$b', subscribe({ pushConfig }), makeTopic),
  guarded(
    'read gcp.$a, manage+read gcp.sub.$b, write gcp.$c',
    subscribe({ deadLetterPolicy }),
    makeTopic,
    makeDeadLetters,
  ),
  guarded('manage gcp.sub.$b', update({ pushConfig, deadLetterPolicy }, 'labels'), ...subscribed),
  guarded('manage+read gcp.sub.$b', update({ pushConfig }, 'pushConfig.pushEndpoint'), ...subscribed),
  guarded(
    'manage+read gcp.sub.$b, write gcp.$c',
    update({ deadLetterPolicy }, 'deadLetterPolicy'),
    ...ownSubscription,
    makeDeadLetters,
  ),
  guarded('manage gcp.sub.$b', rest('ModifyPushConfig', { subscription, pushConfig: {} }), ...subscribed),
  guarded('manage+read gcp.sub.$b', rest('ModifyPushConfig', { subscription, pushConfig }), ...subscribed),
  ...['DeleteSubscription', 'DetachSubscription'].map((name) =>
    guarded('manage gcp.sub.$b', rest(name, { subscription }), ...subscribed),
  ),
  guarded('any gcp.sub.$b', rest('GetSubscription', { subscription }), ...subscribed),
  filtered('any gcp.sub.$b', rest('ListSubscriptions', { project }), ...subscribed),
  guarded('read gcp.sub.$b', pull, ...subscribed, publish),
  ...['Acknowledge', 'ModifyAckDeadline'].map((name) =>
    guarded('read gcp.sub.$b', rest(name, { subscription, ackIds: ['$receipt'] }), ...leased),
  ),

  guarded('read gcp.sub.$b, manage gcp.snapshot.$c', makeSnapshot, ...ownSubscription),
  guarded('manage gcp.snapshot.$c', rest('UpdateSnapshot', relabel('snapshot', snapshot)), ...snapped),
  guarded('manage gcp.snapshot.$c', rest('DeleteSnapshot', { snapshot }), ...snapped),
  guarded('any gcp.snapshot.$c', rest('GetSnapshot', { snapshot }), ...snapped),
  filtered('any gcp.snapshot.$c', rest('ListSnapshots', { project }), ...snapped),
  audited(
    guarded('read gcp.sub.$b', rest('Seek', { subscription, time: '2099-01-01T00:00:00Z' }), ...leased),
  ),
  audited(
    guarded(
      'read gcp.sub.$b, read gcp.snapshot.$c',
      rest('Seek', { subscription, snapshot }),
      ...ownSubscription,
      makeSnapshot,
    ),
  ),

  guarded('manage gcp.schema.$d', makeSchema),
  guarded('manage gcp.schema.$d', commit, makeSchema),
  guarded(
    'manage gcp.schema.$d',
    rest('RollbackSchema', { name: schema, revisionId: '$revision' }),
    ...revised,
  ),
  guarded('manage gcp.schema.$d', rest('DeleteSchemaRevision', { name: `${schema}@$revision` }), ...revised),
  guarded('manage gcp.schema.$d', rest('DeleteSchema', { name: schema }), makeSchema),
  ...['GetSchema', 'ListSchemaRevisions'].map((name) =>
    guarded('any gcp.schema.$d', rest(name, { name: schema }), makeSchema),
  ),
  guarded(
    'any gcp.schema.$d',
    rest('ValidateMessage', { parent: project, name: schema, message: btoa('{}'), encoding: 'JSON' }),
    makeSchema,
  ),
  filtered('any gcp.schema.$d', rest('ListSchemas', { parent: project }), makeSchema),
  open(rest('ValidateSchema', { parent: project, schema: avro('') })),
  open(rest('ValidateMessageTransform', { project, messageTransform: transform })),
  open(
    rest('TestMessageTransforms', {
      project,
      message: { data: 'eA==' },
      messageTransforms: { messageTransforms: [transform] },
    }),
  ),

  ...(
    [
      ['gcp.$a', topic, [makeTopic]],
      ['gcp.sub.$b', subscription, subscribed],
      ['gcp.snapshot.$c', snapshot, snapped],
      ['gcp.schema.$d', schema, [makeSchema]],
    ] as const
  ).flatMap(([channel, resource, setUp]) => [
    guarded(`manage ${channel}`, rest('SetIamPolicy', { resource, policy: {} }), ...setUp),
    guarded(`any ${channel}`, rest('GetIamPolicy', { resource }), ...setUp),
  ]),
  open(rest('TestIamPermissions', { resource: topic, permissions: ['pubsub.topics.get'] }), makeTopic),
];

function declarations(names: Iterable<string>): Protocol['operations'] {
  const table: Protocol['operations'] = PUBSUB_ACCESS;
  return Object.fromEntries([...names].map((name) => [name, table[METHODS.get(name)!.localName]!]));
}

export const PUBSUB_REST: Protocol = {
  name: 'Pub/Sub over REST',
  operations: declarations(REST_ROUTES.map(({ rpc }) => rpc)),
  refusal: /HTTP 403.*User not authorized to perform this action.*PERMISSION_DENIED/s,
  samples: SAMPLES,
};

export const PUBSUB: Protocol = {
  name: 'Pub/Sub over gRPC',
  operations: declarations(METHODS.keys()),
  refusal: /7 PERMISSION_DENIED: User not authorized to perform this action\.$/,
  samples: [
    ...SAMPLES.map((sample) => ({
      ...sample,
      request: grpc(sample.request.operation, sample.request.input as JsonObject),
    })),
    guarded(
      'read gcp.sub.$b',
      grpc('StreamingPull', { subscription, streamAckDeadlineSeconds: 10 }),
      ...subscribed,
      publish,
    ),
    // The broker chooses the name.
    guarded(
      'read gcp.sub.$b, manage gcp.snapshot.*',
      grpc('CreateSnapshot', { subscription }),
      ...subscribed,
    ),
    // The name inside the schema is ignored.
    guarded(
      'manage gcp.schema.$c',
      grpc('CreateSchema', { parent: project, schemaId: '$c', schema: { name: schema, ...avro('') } }),
    ),
  ],
};
