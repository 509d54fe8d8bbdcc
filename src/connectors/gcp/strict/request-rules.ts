/** What Google refuses of a request. */
import type { StrictMode } from '../../../core/strict/strict-mode.ts';
import { precondition } from '../errors.ts';
import type { PublishRequestView } from '../wire/publish.ts';
import type { AckIdList } from '../wire/acknowledge.ts';
import type { Subscription } from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import type { Policy } from '../wire/gen/google/iam/v1/policy_pb.ts';
import { PUBSUB_POINTS as POINTS } from './strict-points.ts';

const PUBLISH_BYTES_MAX = 10_000_000;
const REST_PUBLISH_BYTES_MAX = 10 * 1024 * 1024;
const ACK_REQUEST_BYTES_MAX = 512 * 1024;
const POLICY_LIMITS = { membersMax: 1_500, groupsMax: 250 } as const;
const CONDITIONAL_POLICY_VERSION = 3;
const MEMBER = /^(?:allUsers$|allAuthenticatedUsers$|[A-Za-z]+:.)/;

/** Whether a name begins with `goog` in another case than the lower one, which has its own rules in every mode. */
export function hasReservedPrefix(name: string): boolean {
  return /^goog/i.test(name) && !name.startsWith('goog');
}

export function checkPublishStrictly(strict: StrictMode, request: PublishRequestView): void {
  const { topic, bytes } = request;
  // A request has no outline if one of its attribute keys begins with "goog" in any case.
  if (request.outline === undefined) checkAttributeKeys(strict, request);
  if (bytes > PUBLISH_BYTES_MAX)
    strict.hit(
      POINTS['pubsub-publish-size'],
      topic,
      `The value for request_size is too large. You passed ${bytes} in the request, but the maximum value is ${PUBLISH_BYTES_MAX}. The topic is ${topic}.`,
    );
}

function checkAttributeKeys(strict: StrictMode, { topic, messages }: PublishRequestView): void {
  for (const { attributes } of messages) {
    const reserved = attributes.find(({ key }) =>
      hasReservedPrefix(String.fromCharCode(...key.subarray(0, 4))),
    );
    if (reserved === undefined) continue;
    strict.hit(
      POINTS['pubsub-reserved-prefix'],
      topic,
      `A message to ${topic} has the attribute ${Buffer.from(reserved.key).toString()}. A key must not begin with "goog" in any case.`,
    );
    return;
  }
}

/** `bytes` is the size of the JSON, after decompression. */
export function checkRestPublishStrictly(strict: StrictMode, topic: string, bytes: number): void {
  if (bytes > REST_PUBLISH_BYTES_MAX)
    strict.hit(
      POINTS['pubsub-rest-publish-size'],
      topic,
      `Request payload size exceeds the limit: ${REST_PUBLISH_BYTES_MAX} bytes. The JSON of a publish to ${topic} has ${bytes}.`,
    );
}

/** For the calls that otherwise do nothing on a detached subscription. */
export function checkAttachedStrictly(strict: StrictMode, { name, detached }: Subscription): void {
  if (detached)
    strict.hit(
      POINTS['pubsub-detached'],
      name,
      `The subscription ${name} is detached from its topic.`,
      (problem) => precondition(problem),
    );
}

/** `bytes` is the whole request. */
export function checkAckRequestStrictly(
  strict: StrictMode,
  subscription: string,
  { bytes }: AckIdList,
): void {
  if (bytes.length > ACK_REQUEST_BYTES_MAX)
    strict.hit(
      POINTS['pubsub-ack-request-size'],
      subscription,
      `Request payload size exceeds the limit: ${ACK_REQUEST_BYTES_MAX} bytes. Send fewer ack ids of ${subscription} at once.`,
    );
}

/** For an exactly-once call with invalid ack ids. */
export function usesGooglesAckStatus(strict: StrictMode, subscription: string): boolean {
  return strict.applies(
    POINTS['pubsub-invalid-ack-status'],
    subscription,
    `An ack id of ${subscription} has expired or is malformed. Google reports that as INVALID_ARGUMENT, not FAILED_PRECONDITION.`,
  );
}

export function checkPolicyStrictly(
  strict: StrictMode,
  resource: string,
  { version, bindings }: Policy,
): void {
  const members = bindings.flatMap((binding) => binding.members);
  const untyped = members.find((member) => !MEMBER.test(member));
  if (untyped !== undefined)
    strict.hit(
      POINTS['pubsub-iam-member'],
      resource,
      `The member ${untyped.slice(0, 200)} in the policy of ${resource} is of an unknown type. Give it a prefix such as user: or serviceAccount:.`,
    );
  const { membersMax, groupsMax } = POLICY_LIMITS;
  if (
    members.length > membersMax ||
    members.filter((member) => member.startsWith('group:')).length > groupsMax
  )
    strict.hit(
      POINTS['pubsub-iam-size'],
      resource,
      `The policy of ${resource} has more than ${membersMax} members or ${groupsMax} groups.`,
    );
  if (version !== CONDITIONAL_POLICY_VERSION && bindings.some(({ condition }) => condition !== undefined))
    strict.hit(
      POINTS['pubsub-iam-condition'],
      resource,
      `The policy of ${resource} has a condition, so its version must be ${CONDITIONAL_POLICY_VERSION}, not ${version}.`,
    );
}
