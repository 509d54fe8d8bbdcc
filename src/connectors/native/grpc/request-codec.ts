import { TooManyFields } from '../../../base/protobuf/reader.ts';
import { tooManyFieldsText } from '../../../transport/bodies/protobuf-limits.ts';
import type { MessageCodec } from '../../../transport/grpc/service-definition.ts';
import { GrpcError, status } from '../../../transport/grpc/status-codes.ts';
import { NATIVE_LIMITS } from '../limits.ts';

/** A message type whose decoder can count fields. */
export interface CountingCodec<T> extends MessageCodec<T> {
  decode(bytes: Uint8Array, fieldsMax?: number): T;
}

/** The codec for what clients send: it stops decoding at the limit on fields. */
export function requestCodec<T>(type: CountingCodec<T>): MessageCodec<T> {
  const { requestFieldsMax } = NATIVE_LIMITS;
  return {
    encode: (value) => type.encode(value),
    decode: (bytes) => {
      try {
        return type.decode(bytes, requestFieldsMax);
      } catch (caught) {
        if (!(caught instanceof TooManyFields)) throw caught;
        throw new GrpcError(status.INVALID_ARGUMENT, tooManyFieldsText(caught.limit));
      }
    },
  };
}
