import { toJson, type DescMessage } from '@bufbuild/protobuf';
import { describe, expect, it } from 'vitest';
import { runAtOnce } from '../../../src/base/slices.ts';
import { readRestRequest } from '../../../src/connectors/gcp/rest/request-reader.ts';
import {
  PublishRequestSchema as Publish,
  PullRequestSchema as Pull,
  SubscriptionSchema as Subscription,
  UpdateTopicRequestSchema as Update,
} from '../../../src/connectors/gcp/wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { GetSchemaRequestSchema as GetSchema } from '../../../src/connectors/gcp/wire/gen/google/pubsub/v1/schema_pb.ts';

/** Reads a request that is either a body or, after `?`, a query. */
function read(message: DescMessage, text: string): unknown {
  const [query, body] = text.startsWith('?') ? [text.slice(1), ''] : ['', text];
  return toJson(
    message,
    runAtOnce(
      readRestRequest(message, { field: [], value: '', query, bodyField: '*', body: Buffer.from(body) }),
    ),
  );
}

describe('a REST request', () => {
  it.each<[string, DescMessage, unknown]>([
    ['{"returnImmediately": "false", "maxMessages": "5"}', Pull, { maxMessages: 5 }],
    [
      '{"return_immediately": "true", "max_messages": 5.0}',
      Pull,
      { returnImmediately: true, maxMessages: 5 },
    ],
    ['{"maxMessages": "1e2", "returnImmediately": null}', Pull, { maxMessages: 100 }],
    ['{"maxMessages": "5.0"}', Pull, { maxMessages: 5 }],
    [
      '?returnImmediately=True&max_messages=2&$alt=json%3Benum-encoding=int&$trace=x',
      Pull,
      { returnImmediately: true, maxMessages: 2 },
    ],
    [
      '{"pushConfig": {"noWrapper": {"writeMetadata": "true"}, "oidcToken": null}, "labels": null}',
      Subscription,
      { pushConfig: { noWrapper: { writeMetadata: true } } },
    ],
    ['{"labels": {"a": "true", "b": "1e2"}}', Subscription, { labels: { a: 'true', b: '1e2' } }],
    ['?view=2', GetSchema, { view: 'FULL' }],
    ['?view=full', GetSchema, { view: 'FULL' }],
    ['{"updateMask": "labels, kms_key_name"}', Update, { updateMask: 'labels,kmsKeyName' }],
    ['{"updateMask": {"paths": ["labels", "kms_key_name"]}}', Update, { updateMask: 'labels,kmsKeyName' }],
    ['?updateMask.paths=labels&update_mask.paths=kmsKeyName', Update, { updateMask: 'labels,kmsKeyName' }],
    ['{"messages": [{"data": "-_8",},],}', Publish, { messages: [{ data: '+/8=' }] }],
    [
      `{messages: [{'attributes': {k: 'a "b", \\'c\\': ,}', "l": "it's,]"}}]}`,
      Publish,
      { messages: [{ attributes: { k: `a "b", 'c': ,}`, l: "it's,]" } }] },
    ],
  ])('may be %s', (text, message, expected) => {
    expect(read(message, text)).toEqual(expected);
  });

  it.each<[string, DescMessage, string]>([
    ['{"returnImmediately": "maybe"}', Pull, "'return_immediately' (TYPE_BOOL)"],
    ['{"maxMessages": "1.5"}', Pull, "'max_messages' (TYPE_INT32)"],
    ['{"maxMessages": "1e10"}', Pull, "'max_messages' (TYPE_INT32)"],
    ['{"updateMask": {"path": "labels"}}', Update, "'update_mask'"],
    ["{'maxMessages: 1}", Pull, 'Invalid JSON payload'],
    ['{"maxMessages": 1,,}', Pull, 'Invalid JSON payload'],
  ])('is refused as %s', (text, message, expected) => {
    expect(() => read(message, text)).toThrow(expected);
  });
});
