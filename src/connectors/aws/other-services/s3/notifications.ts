import type { IncomingHttpHeaders } from 'node:http';
import type { Readable } from 'node:stream';
import { realTime } from '../../../../base/clock.ts';
import { BrokerError } from '../../../../core/errors.ts';
import type { HeadRequest } from '../../../../transport/http/head-step.ts';
import { callerConfig } from '../../requests/caller-namespace.ts';
import { defaultRegion } from '../../shared/namespaces.ts';
import { REGION } from '../../config/namespace-schema.ts';
import { credentialOf } from '../../wire/request.ts';
import type { Observed, Observer } from '../relay.ts';
import { readDocument, type Upstream } from '../upstream.ts';
import { addressOf, type S3Address } from './address.ts';
import { changeReaderOf, type ChangeReader, type ObjectChange } from './changes.ts';
import {
  BUCKET_KIND,
  readConfiguration,
  unsentEvents,
  writeConfiguration,
  type BucketRecord,
} from './configuration.ts';
import type { Cause, ObjectEvent } from './events.ts';
import { checkOverlaps, wants } from './filters.ts';
import { lookUp, type Signer } from './look-up.ts';
import { checkDestination, sendEvents, sendTestEvents } from './sending.ts';
import { elements, malformedXml, S3Error } from './xml.ts';
import type { DeliveryContext } from '../../deliveries/attempts.ts';

/** A request that names a bucket. */
export interface S3Request extends S3Address {
  readonly head: HeadRequest;
  /** '' if the request is not signed. */
  readonly accessKey: string;
  /** The region of its signature, or else the default one. */
  readonly region: string;
  readonly sourceAddress: string;
}

type Answer = readonly [status: number, headers: readonly string[], body: string];

/** The digits of a sequencer, as on AWS. */
const SEQUENCER_CHARS = 18;
/** The query parameters that do not make a request on a bucket one for a subresource. */
const SIGNATURE_PARAMETER = /^(x-amz-.*|x-id|AWSAccessKeyId|Signature|Expires)$/i;

/** Keeps the notification configurations of the endpoint's buckets, and sends the events of the requests that pass through. */
export class BucketNotifications {
  readonly #services: DeliveryContext;
  readonly #upstream: Upstream;
  readonly #counters: { bucket_events: number };
  #sequence = 0;

  constructor(services: DeliveryContext, upstream: Upstream, counters: { bucket_events: number }) {
    this.#services = services;
    this.#upstream = upstream;
    this.#counters = counters;
  }

  requestOf(head: HeadRequest): S3Request | undefined {
    const { config } = this.#services;
    const address = addressOf(head, config.advertisedHost);
    if (address === undefined) return undefined;
    const [signedKey, , region = ''] = credentialOf(head.header('authorization'), new Map(address.query));
    return {
      ...address,
      head,
      accessKey: signedKey ?? address.query.get('AWSAccessKeyId') ?? '',
      region: REGION.test(region) ? region : defaultRegion(config),
      sourceAddress: head.socket.remoteAddress?.replace(/^::ffff:/, '') ?? '',
    };
  }

  /** Whether the request reads or writes a notification configuration. The endpoint never sees those. */
  answers({ key, query, head }: S3Request): boolean {
    return key === '' && query.has('notification') && (head.method === 'GET' || head.method === 'PUT');
  }

  /** Rejects if the endpoint fails. */
  async answer(request: S3Request, body: Readable): Promise<Answer> {
    const requestId = this.#services.ids.uuid();
    const reply = (status: number, xml: string): Answer => [
      status,
      ['Content-Type', 'application/xml', 'x-amz-request-id', requestId],
      xml === '' ? '' : `<?xml version="1.0" encoding="UTF-8"?>\n${xml}`,
    ];
    try {
      const document = await readDocument(body).catch((error: unknown) => {
        throw malformedXml((error as Error).message);
      });
      const region = await this.#regionOf(request);
      if (request.head.method === 'GET')
        return reply(200, writeConfiguration(this.#recordOf(request.bucket)));
      await this.#configure(request, document, { region, requestId });
      return reply(200, '');
    } catch (caught) {
      const error =
        caught instanceof BrokerError ? new S3Error(503, 'ServiceUnavailable', caught.message) : caught;
      if (!(error instanceof S3Error)) throw error;
      const fields = { Code: error.code, Message: error.message, ...error.details, RequestId: requestId };
      return reply(error.status, `<Error>${elements(fields)}</Error>`);
    }
  }

  /** Undefined if the request's result does not matter for notifications. */
  observerOf(request: S3Request): Observer | undefined {
    const { bucket, key, query, head } = request;
    if (this.#recordOf(bucket) === undefined) return undefined;
    const { broker, log } = this.#services;
    const logged = (work: Promise<unknown>, what: string): Promise<void> =>
      work.then(
        () => undefined,
        (error: unknown) => {
          log.error(`Failed to ${what} of the bucket '${bucket}': ${(error as Error).message}`);
          // A request whose change cannot be read from it would fail in the same way again.
          if (error instanceof S3Error && error.status === 503) throw error;
        },
      );
    if (
      head.method === 'DELETE' &&
      key === '' &&
      [...query.keys()].every((name) => SIGNATURE_PARAMETER.test(name))
    )
      return {
        requestBytesMax: 0,
        succeeded: () =>
          logged(
            broker.change([{ do: 'remove', kind: BUCKET_KIND, key: bucket }]),
            'remove the notifications',
          ),
      };
    const reader = changeReaderOf(head, request);
    return (
      reader && {
        requestBytesMax: reader.requestBytesMax,
        succeeded: (observed) => logged(this.#notify(request, reader, observed), 'send an event'),
      }
    );
  }

  #recordOf(bucket: string): BucketRecord | undefined {
    return this.#services.broker.registry.get<BucketRecord>(BUCKET_KIND, bucket)?.value;
  }

  /** Throws NoSuchBucket. An endpoint that refuses Polymq's credentials does not tell, and the bucket is then taken to exist. */
  async #regionOf(request: S3Request): Promise<string> {
    const { bucket } = request;
    const { statusCode, headers } = await lookUp(this.#upstream, this.#signerFor(request, request.region), {
      bucket,
    });
    if (statusCode === 404)
      throw new S3Error(404, 'NoSuchBucket', 'The specified bucket does not exist', { BucketName: bucket });
    const region = headers['x-amz-bucket-region']?.toString() ?? '';
    return REGION.test(region) ? region : request.region;
  }

  async #configure(
    request: S3Request,
    document: Buffer,
    { region, requestId }: { region: string; requestId: string },
  ): Promise<void> {
    const { bucket, head } = request;
    const services = this.#services;
    const { broker, ids, log } = services;
    const configuration = readConfiguration(document, () => ids.uuid());
    if (configuration.destinations.length === 0 && !configuration.hasEventBridge) {
      if (this.#recordOf(bucket) !== undefined)
        await broker.change([{ do: 'remove', kind: BUCKET_KIND, key: bucket }]);
      return;
    }
    checkOverlaps(services, bucket, configuration.destinations);
    const isValidated = head.header('x-amz-skip-destination-validation')?.toLowerCase() !== 'true';
    if (isValidated) for (const one of configuration.destinations) checkDestination(services, one, bucket);
    const unsent = unsentEvents(configuration);
    if (unsent.length > 0)
      log.warn(
        `The bucket '${bucket}' asks for ${unsent.join(', ')}, but Polymq sends only ObjectCreated, ObjectRemoved, ObjectTagging and ObjectAcl events`,
      );
    const { accountId } = callerConfig(services.config, { exchange: head });
    const record: BucketRecord = { ...configuration, region, accountId };
    await broker.change([{ do: 'put', kind: BUCKET_KIND, key: bucket, value: record }]);
    if (isValidated)
      await sendTestEvents(services, this.#causeOf(request, record, { 'x-amz-request-id': requestId }));
  }

  async #notify(request: S3Request, reader: ChangeReader, observed: Observed): Promise<void> {
    const record = this.#recordOf(request.bucket);
    if (record === undefined) return;
    const cause = this.#causeOf(request, record, observed.headers);
    const wanted = reader
      .read(observed)
      .filter(
        (change) =>
          record.hasEventBridge ||
          record.destinations.some((one) => wants(this.#services, request.bucket, one, change)),
      )
      .map((change) => ({ ...change, sequencer: this.#nextSequencer() }));
    if (wanted.length === 0) return;
    const events: ObjectEvent[] = await Promise.all(
      wanted.map(async (change) => ({ ...change, ...(await this.#contentOf(request, record, change)) })),
    );
    await sendEvents(this.#services, cause, events).catch((error: unknown) => {
      const { message } = BrokerError.from(error);
      throw new S3Error(
        503,
        'ServiceUnavailable',
        `The change was made, but its event was not stored, so repeat the request. ${message}`,
      );
    });
    this.#counters.bucket_events += events.length;
  }

  /** The size and ETag of an object. What the request and its response do not give is looked up. */
  async #contentOf(
    request: S3Request,
    { region }: BucketRecord,
    change: ObjectChange,
  ): Promise<Pick<ObjectChange, 'size' | 'eTag'>> {
    if (change.event.startsWith('ObjectRemoved')) return {};
    const { bucket } = request;
    let { size, eTag } = change;
    try {
      if (size === undefined || eTag === undefined) {
        const { statusCode, headers } = await lookUp(this.#upstream, this.#signerFor(request, region), {
          ...change,
          bucket,
        });
        if (statusCode !== 200) throw new Error(`status ${statusCode ?? 0}`);
        size ??= Number(headers['content-length']);
        eTag ??= headers.etag;
      }
    } catch (error) {
      this.#services.log.warn(
        `The event for '${change.key}' in the bucket '${bucket}' lacks its size or ETag, because the look-up failed ` +
          `(${(error as Error).message}). If the endpoint checks signatures, set CONNECTORS_AWS_OTHER_SERVICES_SECRET_ACCESS_KEY`,
      );
    }
    return { size, eTag: eTag?.replaceAll('"', '') };
  }

  /** Without configured credentials, the caller's access key selects the same account at an emulator. */
  #signerFor({ accessKey }: S3Request, region: string): Signer {
    const { config, clock } = this.#services;
    const accessKeyId =
      config.otherServicesAccessKeyId || (/^[\w.@+-]+$/.test(accessKey) ? accessKey : 'test');
    const secretAccessKey = config.otherServicesSecretAccessKey || 'test';
    return { accessKeyId, secretAccessKey, region, now: realTime(clock).now() };
  }

  #causeOf(
    { bucket, accessKey, sourceAddress }: S3Request,
    record: BucketRecord,
    headers: IncomingHttpHeaders,
  ): Cause {
    const { clock, ids } = this.#services;
    const requestId = (headers['x-amz-request-id'] ?? headers['x-amzn-requestid'] ?? ids.uuid()).toString();
    const hostId = headers['x-amz-id-2']?.toString() ?? Buffer.from(requestId).toString('base64');
    const principalId = accessKey === '' ? 'Anonymous' : `AWS:${accessKey}`;
    return { bucket, record, at: clock.now(), principalId, sourceAddress, requestId, hostId };
  }

  /** Microseconds of real time, so that it still rises after a restart. */
  #nextSequencer(): string {
    this.#sequence = Math.max(this.#sequence + 1, Math.floor(realTime(this.#services.clock).now()) * 1000);
    return this.#sequence.toString(16).toUpperCase().padStart(SEQUENCER_CHARS, '0');
  }
}
