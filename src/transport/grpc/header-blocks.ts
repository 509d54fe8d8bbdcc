import { status, type GrpcStatus } from './status-codes.ts';
import { encodeHeaders } from '../http2/hpack-encoder.ts';

const RESPONSE_FIELDS = [
  [':status', '200'],
  ['content-type', 'application/grpc'],
] as const;

/** The headers of every response that has messages. */
export const RESPONSE_HEADERS: Uint8Array = encodeHeaders(RESPONSE_FIELDS);

/** The trailers of every successful response. */
export const OK_TRAILERS: Uint8Array = encodeHeaders([['grpc-status', String(status.OK)]]);

/** The longest status message. Most clients limit all trailers together to 8 KiB. */
const DETAILS_BYTES_MAX = 4096;

/** The trailers of a status. */
export function statusTrailers(end: GrpcStatus): Buffer {
  return encodeHeaders(trailerFields(end));
}

/** A Trailers-Only response, for a call that ends before anything was sent. */
export function statusOnly(end: GrpcStatus): Buffer {
  return encodeHeaders([...RESPONSE_FIELDS, ...trailerFields(end)]);
}

/** The headers of a plain-text response to a request that is not gRPC. */
export function plainHeaders(httpStatus: number, length: number): Buffer {
  return encodeHeaders([
    [':status', String(httpStatus)],
    ['content-type', 'text/plain'],
    ['content-length', String(length)],
  ]);
}

function trailerFields({ code, details, trailers }: GrpcStatus): [string, string][] {
  const fields: [string, string][] = [['grpc-status', String(code)]];
  if (details !== '') fields.push(['grpc-message', percentEncoded(details)]);
  for (const [name, value] of trailers ?? []) {
    // gRPC requires receivers to accept base64 without padding.
    fields.push([
      name,
      typeof value === 'string' ? value : Buffer.from(value).toString('base64').replace(/=+$/, ''),
    ]);
  }
  return fields;
}

/**
 * Encodes `grpc-message`: UTF-8, with the percent sign and everything but printable ASCII as %XX. A leading or trailing
 * space is encoded too, because it makes the field malformed (RFC 9113, section 8.2.1) and peers drop it.
 */
export function percentEncoded(text: string): string {
  if (text.length < DETAILS_BYTES_MAX && /^(?! )[ -$&-~]*$(?<! )/.test(text)) return text;
  const bytes = Buffer.from(text);
  let encoded = '';
  for (const [place, byte] of bytes.entries()) {
    const isAtEnd = place === 0 || place === bytes.length - 1;
    const isPlain = byte >= (isAtEnd ? 0x21 : 0x20) && byte <= 0x7e && byte !== 0x25;
    encoded += isPlain ? String.fromCharCode(byte) : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
    if (encoded.length >= DETAILS_BYTES_MAX) break;
  }
  return encoded;
}
