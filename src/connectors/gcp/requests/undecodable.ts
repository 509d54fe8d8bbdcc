import type { AnyMessageCodec, ServiceDefinition } from '../../../transport/grpc/service-definition.ts';
import { GrpcError, status } from '../../../transport/grpc/status-codes.ts';

/**
 * Answers a request that cannot be decoded, such as one with a string that is not UTF-8, with INVALID_ARGUMENT. gRPC's usual answer
 * is INTERNAL, which Google's publishers retry.
 */
export function refusingUndecodable(service: ServiceDefinition): ServiceDefinition {
  return Object.fromEntries(
    Object.entries(service).map(([name, method]) => [name, { ...method, request: refusing(method.request) }]),
  );
}

function refusing(codec: AnyMessageCodec): AnyMessageCodec {
  return {
    encode: (value) => codec.encode(value),
    decode: (bytes) => {
      try {
        return codec.decode(bytes);
      } catch (caught) {
        if (caught instanceof GrpcError || !(caught instanceof Error)) throw caught;
        throw new GrpcError(status.INVALID_ARGUMENT, `Error deserializing request: ${caught.message}`);
      }
    },
  };
}
