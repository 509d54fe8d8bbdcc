import { strictPoints } from '../../../core/strict/points.ts';

const QUOTAS = '[Quotas](https://cloud.google.com/pubsub/quotas#resource_limits)';
const PROTOS = 'https://github.com/googleapis/googleapis/blob/master/google';
const PUBSUB_PROTO = `[pubsub.proto](${PROTOS}/pubsub/v1/pubsub.proto)`;
const POLICY_PROTO = `[policy.proto](${PROTOS}/iam/v1/policy.proto)`;
const MEASURED = '[Measurements](https://github.com/kmoneil/zig-gcp/tree/main/docs/pubsub)';

export const PUBSUB_POINTS = strictPoints('Pub/Sub', {
  'pubsub-publish-size': {
    rule: 'A publish request can have 10,000,000 bytes.',
    otherwise: 'It can have 10 MiB, or `CONNECTORS_PUB_SUB_MAX_MESSAGE_BYTES`.',
    source: QUOTAS,
  },
  'pubsub-rest-publish-size': {
    rule: 'The JSON of a publish request over REST can have 10 MiB, which is about 7.8 MB of data.',
    otherwise: 'Only the size without JSON and Base64 counts.',
    source: MEASURED,
  },
  'pubsub-avro-omitted-field': {
    rule: 'An Avro message in JSON must have every field of one of the allowed revisions, even the fields with a default.',
    otherwise: 'A field with a default can be left out.',
    source: "[Avro's specification](https://avro.apache.org/docs/1.11.1/specification/#schema-record)",
  },
  'pubsub-reserved-prefix': {
    rule: 'An attribute key, or the id of a new topic or subscription, cannot begin with `Goog`, `GOOG` or any other spelling of `goog`.',
    otherwise: 'Only `goog` in lower case is refused.',
    source: MEASURED,
  },
  'pubsub-detached': {
    rule: 'On a detached subscription, `Acknowledge`, `ModifyAckDeadline` and `DetachSubscription` fail with `FAILED_PRECONDITION`.',
    otherwise: 'They have no effect.',
    source: MEASURED,
  },
  'pubsub-ack-request-size': {
    rule: 'An `Acknowledge` or `ModifyAckDeadline` request can have 512 KiB.',
    otherwise: 'It can be as large as a publish request.',
    source: QUOTAS,
  },
  'pubsub-invalid-ack-status': {
    isRoutine: true,
    rule: 'With exactly-once delivery, a call with invalid ack ids fails with `INVALID_ARGUMENT`, and names only the ids that failed.',
    otherwise: 'It fails with `FAILED_PRECONDITION`, as in KubeMQ, and names valid ids as retryable.',
    source: '[Exactly-once delivery](https://cloud.google.com/pubsub/docs/exactly-once-delivery)',
  },
  'pubsub-resource-count': {
    rule: 'A project can have 10,000 topics, 10,000 subscriptions and 5,000 snapshots, and a topic 10,000 subscriptions.',
    otherwise: "Only the broker's own limits apply.",
    source: QUOTAS,
  },
  'pubsub-other-project': {
    rule: 'A topic or subscription is not found under the name of another project than its own. The default project matches every project.',
    otherwise: 'Without [namespaces](protocols/namespaces.md), the project in a name is ignored.',
    source: PUBSUB_PROTO,
  },
  'pubsub-storage-policy': {
    rule: "A new topic's `message_storage_policy` must name at least one region.",
    otherwise: 'Only an update is checked.',
    source: PUBSUB_PROTO,
  },
  'pubsub-kms-key': {
    rule: '`kms_key_name` must have the form `projects/*/locations/*/keyRings/*/cryptoKeys/*`.',
    otherwise: 'Any text is stored.',
    source: PUBSUB_PROTO,
  },
  'pubsub-push-attribute': {
    isWarning: true,
    rule: 'The only attribute of a `push_config` is `x-goog-version`. Google documents no other, but accepts them.',
    otherwise: 'Other attributes are stored and have no effect.',
    source: PUBSUB_PROTO,
  },
  'pubsub-iam-member': {
    rule: 'A member of an IAM policy needs a type, as in `serviceAccount:name@example.com`, unless it is `allUsers` or `allAuthenticatedUsers`.',
    otherwise: 'Any text is stored.',
    source: POLICY_PROTO,
  },
  'pubsub-iam-size': {
    rule: 'An IAM policy can have 1,500 members, of which 250 are groups.',
    otherwise: 'It can have 1 MiB.',
    source: POLICY_PROTO,
  },
  'pubsub-iam-condition': {
    rule: 'An IAM policy with a condition must have version 3.',
    otherwise: 'It is stored with any version.',
    source: POLICY_PROTO,
  },
});
