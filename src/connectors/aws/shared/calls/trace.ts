import type { Call } from './operation.ts';

const TRACE_CHARS_MAX = 1_024;

/** The request's X-Ray trace header, which is stored with the messages that the request sends. */
export function traceOf(call: Call): string | undefined {
  return bounded(call.header('x-amzn-trace-id'));
}

/** The W3C trace context of a request. Only message events carry it. */
export function traceparentOf(call: Call): string | undefined {
  return bounded(call.header('traceparent'));
}

function bounded(trace: string | undefined): string | undefined {
  return trace !== undefined && trace !== '' && trace.length <= TRACE_CHARS_MAX ? trace : undefined;
}
