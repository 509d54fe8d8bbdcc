// Parsing or expanding a message can take many times its size, so its JSON goes through base/body-json.ts. See docs/adr/0077-cannot-tell.md.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const root = join(import.meta.dirname, '../../src');
const RAW_PARSER =
  /\b(?:JSON\.parse|tryParse(?:Json|Object|BoundedObject)|parseExactJson|fromBinary|fromJsonString|fromBuffer)\(|\b(?:gunzip|unzip|inflate|createGunzip|createInflate|brotliDecompress|zstdDecompress)\w*(?=[^;]*from 'node:zlib')/g;

/** The raw uses in files that read a message, or a part of one, within a limit of their own. */
const LIMITED = {
  'connectors/aws/events/routing/event.ts': 1,
  'connectors/aws/shared/json-path.ts': 1,
  'connectors/aws/events/routing/target-input.ts': 1,
  'connectors/aws/scheduler/store.ts': 2,
  'connectors/aws/event-model/scheduler/targets.ts': 1,
  'connectors/gcp/schemas/protobuf-schema.ts': 2,
  'connectors/gcp/transforms/compression.ts': 1,
  'connectors/gcp/transforms/message-transformer.ts': 1,
  'connectors/gcp/transforms/sandbox-intl.ts': 1,
  'connectors/gcp/transforms/sandbox-thread.ts': 1,
  'connectors/kafka/schema-registry/records/avro-from-json.ts': 1,
  'connectors/kafka/schema-registry/records/catalog.ts': 1,
  'connectors/kafka/schema-registry/records/json-codec.ts': 1,
  'connectors/kafka/schema-registry/records/protobuf-codec.ts': 2,
  'connectors/kafka/wire/batch/compression/decompress.ts': 3,
  'connectors/kit/decoding/body-decoder.ts': 1,
  'connectors/kit/schemas/protobuf-to-json.ts': 2,
  'connectors/native/cloud-events/read-event.ts': 2,
  'ops/messages/decode/gzip.ts': 1,
  'ops/messages/filter.ts': 1,
  'ops/test-api/key-conditions.ts': 2,
  'ops/test-api/opaque-bodies.ts': 2,
};

/** The raw uses in files that read requests, definitions or the broker's own records. */
const NO_BODIES = {
  'connectors/amqp/amqp10/links/queue-selector.ts': 1,
  'connectors/amqp/management/json-input.ts': 2,
  'connectors/amqp/mapping/edited-properties.ts': 1,
  'connectors/amqp/migration/command/source-api.ts': 1,
  'connectors/amqp/topology/dead-letter-router.ts': 2,
  'connectors/aws/declared/short-names.ts': 1,
  'connectors/aws/shared/access/requirements.ts': 1,
  'connectors/aws/shared/calls/conforming.ts': 2,
  'connectors/aws/events/archives/archives.ts': 1,
  'connectors/aws/events/destinations/destination-calls.ts': 1,
  'connectors/aws/events/patterns/aws-refusals.ts': 1,
  'connectors/aws/events/patterns/compile-pattern.ts': 2,
  'connectors/aws/events/policy.ts': 1,
  'connectors/aws/events/rule-targets.ts': 3,
  'connectors/aws/targets/delivery-queue.ts': 1,
  'connectors/aws/inspection/sns-routes.ts': 1,
  'connectors/aws/other-services/s3/changes.ts': 1,
  'connectors/aws/sns/archive/archive.ts': 2,
  'connectors/aws/sns/archive/replay-policy.ts': 2,
  'connectors/aws/sns/archive/replay-run.ts': 1,
  'connectors/aws/sns/filters/filter-policy-check.ts': 1,
  'connectors/aws/sns/filters/filter-policy.ts': 1,
  'connectors/aws/sns/subscriptions/delivery-policy.ts': 5,
  'connectors/aws/sns/subscriptions/subscription-attributes.ts': 1,
  'connectors/aws/sns/subscriptions/subscription.ts': 1,
  'connectors/aws/sns/topics/data-protection-policy.ts': 1,
  'connectors/aws/sns/topics/topic-policy.ts': 2,
  'connectors/aws/sqs/access.ts': 2,
  'connectors/aws/sqs/queues/access-policy.ts': 1,
  'connectors/aws/sqs/queues/queue-attributes.ts': 2,
  'connectors/aws/sqs/queues/sender-policy.ts': 1,
  'connectors/aws/sqs/queues/strict-checks.ts': 1,
  'connectors/aws/sqs/redrive/move-task-handle.ts': 1,
  'connectors/aws/sqs/redrive/redrive-policy.ts': 5,
  'connectors/aws/triggers/batch-response.ts': 1,
  'connectors/aws/functions/handler.ts': 1,
  'connectors/aws/sns/webhooks/handshakes.ts': 1,
  'connectors/aws/wire/json.ts': 1,
  'connectors/gcp/publisher/admin-publish.ts': 1,
  'connectors/gcp/registry/unacked.ts': 1,
  'connectors/gcp/rest/gateway.ts': 1,
  'connectors/gcp/rest/request-reader.ts': 2,
  'connectors/gcp/rest/responses.ts': 1,
  'connectors/gcp/schemas/avro-schema.ts': 1,
  'connectors/kafka/declared/access-kinds.ts': 2,
  'connectors/kafka/sasl/oauth-bearer.ts': 1,
  'connectors/kafka/schema-registry/formats/avro/parse.ts': 2,
  'connectors/kafka/schema-registry/formats/json-schema/parse.ts': 2,
  'connectors/kafka/schema-registry/formats/json-text.ts': 1,
  'connectors/kafka/schema-registry/formats/protobuf/parse.ts': 1,
  'connectors/kafka/schema-registry/http/bodies.ts': 1,
  'connectors/kafka/schema-registry/records/external-source.ts': 1,
  'connectors/kafka/schema-registry/store/settings.ts': 1,
  'connectors/kit/declared/states.ts': 1,
  'connectors/kit/forwarding/grpc/records.ts': 2,
  'connectors/kit/forwarding/http.ts': 1,
  'connectors/mqtt/declared/retained-kind.ts': 1,
  'connectors/mqtt/messages/packed.ts': 1,
  'connectors/mqtt/store/queues.ts': 1,
  'connectors/native/wire/descriptor.ts': 1,
  'connectors/native/wire/json-text.ts': 1,
  'ops/actions/scratch-copy.ts': 1,
  'ops/api/messages/trace.ts': 1,
  'ops/declarations/encoded-lists.ts': 1,
  'ops/declarations/mark-writer.ts': 1,
  'ops/human-line.ts': 1,
  'ops/resources/services.ts': 1,
  'ops/routes/changes.ts': 1,
  'ops/routes/note.ts': 1,
  'ops/test-api/routes.ts': 1,
};

const countRawUses = (source: string): number => source.match(RAW_PARSER)?.length ?? 0;

it('connectors and operations parse and expand data by themselves only in the listed places', () => {
  const found = readdirSync(root, { recursive: true, encoding: 'utf8' })
    .map((file) => file.replaceAll('\\', '/'))
    .filter((file) => /^(connectors|ops)\/.*(?<!\.test)\.ts$/.test(file) && !file.includes('/import/'))
    .map((file) => [file, countRawUses(readFileSync(join(root, file), 'utf8'))] as const)
    .filter(([, count]) => count > 0);
  expect(Object.fromEntries(found)).toEqual({ ...LIMITED, ...NO_BODIES });
});

it.each([
  'JSON.parse(body.toString())',
  'tryParseBoundedObject(text)',
  "import { crc32, gunzipSync } from 'node:zlib';",
])('finds the planted %j', (source) => {
  expect(countRawUses(source)).toBe(1);
});
