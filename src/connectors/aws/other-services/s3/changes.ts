import { gunzipSync } from 'node:zlib';
import type { XmlElement } from '@rgrove/parse-xml';
import type { RequestLine } from '../../shared/lazy-service.ts';
import { OTHER_SERVICES_LIMITS } from '../limits.ts';
import type { Observed } from '../relay.ts';
import type { S3Address } from './address.ts';
import { childrenOf, rootOf, readChildText } from './xml.ts';

/** What happened to one object. */
export interface ObjectChange {
  /** S3's name without `s3:`, such as `ObjectCreated:Put`. */
  readonly event: string;
  readonly key: string;
  readonly versionId?: string | undefined;
  readonly size?: number | undefined;
  readonly eTag?: string | undefined;
}

/** Tells from a successful response what a request has changed. */
export interface ChangeReader {
  readonly requestBytesMax: number;
  /** Throws if a body cannot be read. */
  read(observed: Observed): readonly ObjectChange[];
}

/** A PUT or DELETE with one of these parameters changes something other than the object's content. */
const SUBRESOURCES = ['acl', 'tagging', 'retention', 'legal-hold', 'uploadId', 'renameObject', 'encryption'];
const SUBRESOURCE_EVENTS = new Map([
  ['PUT tagging', 'ObjectTagging:Put'],
  ['DELETE tagging', 'ObjectTagging:Delete'],
  ['PUT acl', 'ObjectAcl:Put'],
]);

/** Undefined for a request that causes no event. */
export function changeReaderOf(request: RequestLine, { key, query }: S3Address): ChangeReader | undefined {
  const { method } = request;
  const { documentBytesMax, formStartBytesMax } = OTHER_SERVICES_LIMITS;
  const reader = (read: ChangeReader['read'], requestBytesMax = 0): ChangeReader => ({
    read,
    requestBytesMax,
  });
  if (key === '') {
    if (method !== 'POST') return undefined;
    if (query.has('delete')) return reader(batchDeleted, documentBytesMax);
    const type = request.header('content-type') ?? '';
    if (!/^multipart\/form-data/i.test(type)) return undefined;
    return reader((seen) => [created('Post', formKey(seen.requestStart, type), seen)], formStartBytesMax);
  }
  if (method === 'POST' && query.has('uploadId'))
    return reader((seen) => assembled('CompleteMultipartUpload', key, seen));
  const subresource = SUBRESOURCES.find((name) => query.has(name));
  if (subresource !== undefined) {
    const event = SUBRESOURCE_EVENTS.get(`${method} ${subresource}`);
    if (event === undefined) return undefined;
    return reader(({ headers }) => [{ event, key, versionId: query.get('versionId') ?? versionOf(headers) }]);
  }
  if (method === 'DELETE')
    return reader(({ headers }) => {
      const isMarker = headers['x-amz-delete-marker'] === 'true';
      return [
        removed(
          key,
          query.get('versionId') ?? undefined,
          isMarker ? versionOf(headers) : undefined,
          isMarker,
        ),
      ];
    });
  if (method !== 'PUT') return undefined;
  if (request.header('x-amz-copy-source') !== undefined || query.has('x-amz-copy-source'))
    return reader((seen) => assembled('Copy', key, seen));
  return reader((seen) => [{ ...created('Put', key, seen), size: sizeOf(request, seen) }]);
}

/** An aws-chunked body is longer than its object. Undefined if the request does not give the object's size. */
function sizeOf(request: RequestLine, { requestBytes }: Observed): number | undefined {
  const decoded = request.header('x-amz-decoded-content-length') ?? '';
  if (/^\d+$/.test(decoded)) return Number(decoded);
  const isChunked =
    request.header('content-encoding')?.includes('aws-chunked') === true ||
    request.header('x-amz-content-sha256')?.startsWith('STREAMING-') === true;
  return isChunked ? undefined : requestBytes;
}

function created(how: string, key: string, { headers }: Observed): ObjectChange {
  return { event: `ObjectCreated:${how}`, key, versionId: versionOf(headers), eTag: headers.etag };
}

/** A copy and a completed upload can fail after their status 200 was sent. */
function assembled(how: string, key: string, seen: Observed): readonly ObjectChange[] {
  const result = resultOf(seen);
  return result.name === 'Error' ? [] : [{ ...created(how, key, seen), eTag: readChildText(result, 'ETag') }];
}

/** Deleting a given version is final, even if that version is a delete marker. */
function removed(
  key: string,
  given: string | undefined,
  markerId: string | undefined,
  isMarker: boolean,
): ObjectChange {
  return isMarker && given === undefined
    ? { event: 'ObjectRemoved:DeleteMarkerCreated', key, versionId: markerId }
    : { event: 'ObjectRemoved:Delete', key, versionId: given };
}

/** A quiet response lists only the failures, so the keys come from the request. */
function batchDeleted(seen: Observed): readonly ObjectChange[] {
  const result = resultOf(seen);
  if (result.name === 'Error') return [];
  const idOf = (entry: XmlElement): string =>
    JSON.stringify([readChildText(entry, 'Key'), readChildText(entry, 'VersionId')]);
  const failed = new Set(childrenOf(result, 'Error').map(idOf));
  const deleted = childrenOf(result, 'Deleted');
  return (deleted.length > 0 ? deleted : childrenOf(rootOf(seen.requestStart), 'Object'))
    .filter((entry) => !failed.has(idOf(entry)))
    .map((entry) =>
      removed(
        readChildText(entry, 'Key') ?? '',
        readChildText(entry, 'VersionId'),
        readChildText(entry, 'DeleteMarkerVersionId'),
        readChildText(entry, 'DeleteMarker') === 'true',
      ),
    );
}

/** The key in the fields that come before a form's file. */
function formKey(start: Buffer, contentType: string): string {
  const [, quoted, plain] = /boundary=(?:"([^"]+)"|([^\s;]+))/i.exec(contentType) ?? [];
  const fields = `\r\n${start.toString('utf8')}`.split(`\r\n--${quoted ?? plain ?? ''}`).map((part) => {
    const end = part.indexOf('\r\n\r\n');
    const head = part.slice(0, Math.max(end, 0));
    const name = /[;\s]name="?([^";\r]*)/i.exec(head)?.[1]?.toLowerCase();
    return { name, filename: /filename=(?:"([^"]*)"|([^;\r]*))/i.exec(head), value: part.slice(end + 4) };
  });
  const key = fields.find(({ name }) => name === 'key')?.value;
  if (key === undefined) throw new Error("the form has no field 'key' before its file");
  const filename = fields.find(({ name }) => name === 'file')?.filename;
  return key.replaceAll('${filename}', () => (filename?.[1] ?? filename?.[2] ?? '').replace(/^.*[/\\]/, ''));
}

function resultOf({ headers, body }: Observed): XmlElement {
  const maxOutputLength = OTHER_SERVICES_LIMITS.documentBytesMax;
  return rootOf(headers['content-encoding'] === 'gzip' ? gunzipSync(body, { maxOutputLength }) : body);
}

function versionOf(headers: Observed['headers']): string | undefined {
  const id = headers['x-amz-version-id']?.toString();
  return id === 'null' ? undefined : id;
}
