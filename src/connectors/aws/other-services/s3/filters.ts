import type { AwsContext } from '../../shared/context.ts';
import type { ObjectChange } from './changes.ts';
import { encodedKey, type Destination } from './configuration.ts';
import { S3_POINTS } from './strict-points.ts';
import { S3Error } from './xml.ts';

/** The event types of a destination that are compared for overlaps, which bounds the work for each pair. S3 has fewer. */
const EVENT_TYPES_MAX = 32;

/** Whether a destination of the bucket wants the event of a change. */
export function wants(
  { strict }: AwsContext,
  bucket: string,
  destination: Destination,
  { event, key }: ObjectChange,
): boolean {
  if (!hasEvent(destination, `s3:${event}`)) return false;
  const { Prefix = '', Suffix = '' } = destination.filter;
  const matches = (text: string): boolean => text.startsWith(Prefix) && text.endsWith(Suffix);
  if (matches(encodedKey(key))) return true;
  if (!matches(key)) return false;
  const problem = `On AWS, the filter '${destination.id}' of the bucket '${bucket}' misses '${key}', because it is compared with '${encodedKey(key)}'.`;
  return !strict.applies(S3_POINTS['s3-filter-encoding'], `bucket ${bucket}`, problem);
}

function hasEvent({ events }: Destination, event: string): boolean {
  return events.includes(event) || events.includes(`${event.slice(0, event.lastIndexOf(':'))}:*`);
}

/** At the strict point, throws S3's error if two destinations could get the same event. */
export function checkOverlaps(
  { strict }: AwsContext,
  bucket: string,
  destinations: readonly Destination[],
): void {
  const distinct = destinations.map((one) => ({
    ...one,
    events: [...new Set(one.events)].slice(0, EVENT_TYPES_MAX),
  }));
  for (const [i, one] of distinct.entries()) {
    const other = distinct.slice(0, i).find((earlier) => overlap(earlier, one));
    if (other === undefined) continue;
    strict.hit(
      S3_POINTS['s3-filter-overlap'],
      `bucket ${bucket}`,
      `Configuration is ambiguously defined: '${other.id}' and '${one.id}' of the bucket '${bucket}' overlap for the same event type.`,
      (problem) => new S3Error(400, 'InvalidArgument', problem),
    );
  }
}

function overlap(one: Destination, other: Destination): boolean {
  const eitherWay = (test: (a: Destination, b: Destination) => boolean): boolean =>
    test(one, other) || test(other, one);
  return (
    eitherWay((a, b) => (a.filter['Prefix'] ?? '').startsWith(b.filter['Prefix'] ?? '')) &&
    eitherWay((a, b) => (a.filter['Suffix'] ?? '').endsWith(b.filter['Suffix'] ?? '')) &&
    eitherWay((a, b) => a.events.some((event) => hasEvent(b, event)))
  );
}
