import { RequestError, RequestOne } from '@nats-io/transport-node';

/*
 * Patches the NATS client 3.3, which cancels each request after its answer or timeout and builds an error with a stack trace
 * for that, even with `noAsyncTraces`. No caller sees that error, so connections with that option share a single error
 * instead.
 */
const CANCELLED = new RequestError('cancelled');

// eslint-disable-next-line @typescript-eslint/unbound-method -- It is called below with the request as `this`.
const { cancel } = RequestOne.prototype;

RequestOne.prototype.cancel = function (error?: Error): void {
  cancel.call(this, error ?? (this.ctx === undefined ? CANCELLED : undefined));
};
