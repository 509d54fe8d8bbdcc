import type { Input } from './input.js';
import type { AwsServices, Call } from './operation.js';

/** A call that comes from this process instead of an HTTP request. The caller has checked the permissions. */
export function inProcessCall(services: AwsServices, senderId: string, input: Input): Call {
  return {
    services,
    client: undefined,
    input,
    strings: undefined,
    senderId,
    signed: true,
    origin: services.origin(),
    path: '/',
    header: () => undefined,
    whileConnected: (work) => work(new AbortController().signal),
  };
}
