import type { Call } from '../operation.js';

const TRACE_CHARS_MAX = 1_024;

/** What X-Ray wrote into the head of a request: it goes along with the messages that come of it. */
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
