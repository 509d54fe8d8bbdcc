import { constants, gunzipSync } from 'node:zlib';
import type { BodyDecoder } from '../../../connectors/kit/decoding/body-decoder.ts';

const MAGIC = Buffer.from([0x1f, 0x8b, 0x08]);
const MAGIC_IN_BASE64 = Buffer.from(MAGIC.toString('base64'));
const NOT_BASE64 = /[^\w\s+/=-]/;
/** Data that does not compress grows by less than this. */
const OVERHEAD_BYTES = 1024;

/** gzip, and gzip in base64, as senders use it where a body has to be text. */
export const decodeGzip: BodyDecoder = ({ body }, bytesMax) => {
  if (startsWith(body, MAGIC)) return inflate('gzip', body, bytesMax);
  if (!startsWith(body, MAGIC_IN_BASE64)) return undefined;
  const text = body.toString('latin1', 0, 2 * (bytesMax + OVERHEAD_BYTES));
  return NOT_BASE64.test(text) ? undefined : inflate('gzip in base64', Buffer.from(text, 'base64'), bytesMax);
};

function startsWith(body: Buffer, prefix: Buffer): boolean {
  return body[0] === prefix[0] && prefix.equals(body.subarray(0, prefix.length));
}

/** zlib returns nothing when its output exceeds the limit, so ever shorter beginnings of the input are tried. */
function inflate(encoding: string, data: Buffer, bytesMax: number): ReturnType<BodyDecoder> {
  const tooLarge = `The decoded body is cut, because it has more than ${bytesMax} bytes.`;
  let length = Math.min(data.length, bytesMax + OVERHEAD_BYTES);
  let cutReason = length < data.length ? tooLarge : undefined;
  for (;;) {
    const finishFlush = cutReason === undefined ? constants.Z_FINISH : constants.Z_SYNC_FLUSH;
    try {
      const body = gunzipSync(data.subarray(0, length), { maxOutputLength: bytesMax, finishFlush });
      return { encoding, body, cutReason };
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (code === 'ERR_BUFFER_TOO_LARGE') [length, cutReason] = [length >> 2, tooLarge];
      else if (code === 'Z_BUF_ERROR' && cutReason === undefined)
        cutReason = 'The decoded body is cut, because the gzip data ends early.';
      else return { problem: `The body begins like gzip, but cannot be decompressed: ${message}.` };
    }
  }
}
