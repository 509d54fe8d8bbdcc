import type { ObjectChange } from './changes.ts';
import { encodedKey, type BucketRecord } from './configuration.ts';

/** The request that caused events. */
export interface Cause {
  readonly bucket: string;
  readonly record: BucketRecord;
  /** Unix ms. */
  readonly at: number;
  readonly principalId: string;
  readonly sourceAddress: string;
  readonly requestId: string;
  readonly hostId: string;
}

/** `sequencer` rises with each event, so that a consumer can order the events of one key. */
export type ObjectEvent = ObjectChange & { readonly sequencer: string };

/** EventBridge's names for the events that leave an object's content alone. They have no size, sequencer or reason. */
const METADATA_EVENTS = new Map([
  ['ObjectTagging:Put', 'Object Tags Added'],
  ['ObjectTagging:Delete', 'Object Tags Deleted'],
  ['ObjectAcl:Put', 'Object ACL Updated'],
]);

function shownFields(change: ObjectEvent): ObjectChange & { readonly sequencer: string | undefined } {
  return METADATA_EVENTS.has(change.event) ? { ...change, size: undefined, sequencer: undefined } : change;
}

export function bucketArn(bucket: string): string {
  return `arn:aws:s3:::${bucket}`;
}

/** The message for a queue, a topic or a function, in S3's event message structure. */
export function eventMessage(cause: Cause, change: ObjectEvent, configurationId: string): string {
  const { bucket, record } = cause;
  const { key, size, eTag, versionId, sequencer } = shownFields(change);
  const event = {
    eventVersion: METADATA_EVENTS.has(change.event) ? '2.3' : '2.1',
    eventSource: 'aws:s3',
    awsRegion: record.region,
    eventTime: new Date(cause.at).toISOString(),
    eventName: change.event,
    userIdentity: { principalId: cause.principalId },
    requestParameters: { sourceIPAddress: cause.sourceAddress },
    responseElements: { 'x-amz-request-id': cause.requestId, 'x-amz-id-2': cause.hostId },
    s3: {
      s3SchemaVersion: '1.0',
      configurationId,
      bucket: { name: bucket, ownerIdentity: { principalId: record.accountId }, arn: bucketArn(bucket) },
      object: { key: encodedKey(key), size, eTag, versionId, sequencer },
    },
  };
  return JSON.stringify({ Records: [event] });
}

/** What S3 sends to each queue and topic of a new configuration. */
export function testMessage({ bucket, at, requestId, hostId }: Cause): string {
  return JSON.stringify({
    Service: 'Amazon S3',
    Event: 's3:TestEvent',
    Time: new Date(at).toISOString(),
    Bucket: bucket,
    RequestId: requestId,
    HostId: hostId,
  });
}

/** The event for EventBridge. Its key is not encoded. */
export function busEvent(
  cause: Cause,
  change: ObjectEvent,
): { source: string; detailType: string; resources: string[]; detail: Record<string, unknown> } {
  const { event, key, size, eTag, versionId, sequencer } = shownFields(change);
  const [family, how = ''] = event.split(':');
  const isCreated = family === 'ObjectCreated';
  const reason = isCreated
    ? { reason: how === 'CompleteMultipartUpload' ? how : `${how === 'Post' ? 'POST ' : how}Object` }
    : {
        reason: 'DeleteObject',
        'deletion-type': how === 'Delete' ? 'Permanently Deleted' : 'Delete Marker Created',
      };
  const object = Object.entries({ key, size, etag: eTag, 'version-id': versionId, sequencer });
  return {
    source: 'aws.s3',
    detailType: METADATA_EVENTS.get(event) ?? (isCreated ? 'Object Created' : 'Object Deleted'),
    resources: [bucketArn(cause.bucket)],
    detail: {
      version: '0',
      bucket: { name: cause.bucket },
      object: Object.fromEntries(object.filter(([, value]) => value !== undefined)),
      'request-id': cause.requestId,
      requester: cause.record.accountId,
      'source-ip-address': cause.sourceAddress,
      ...(!METADATA_EVENTS.has(event) && reason),
    },
  };
}
