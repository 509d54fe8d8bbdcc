import { RequestError, RequestOne } from '@nats-io/transport-node';

/*
 * NATS's client 3.3 cancels each request after its answer or timeout. It builds an error with a stack trace for that, which no caller sees,
 * even with `noAsyncTraces`. Connections with that option share one error instead.
 */
const CANCELLED = new RequestError('cancelled');

// eslint-disable-next-line @typescript-eslint/unbound-method -- It is called below with the request as `this`.
const { cancel } = RequestOne.prototype;

RequestOne.prototype.cancel = function (error?: Error): void {
  cancel.call(this, error ?? (this.ctx === undefined ? CANCELLED : undefined));
};
