import { describe, expect, it } from 'vitest';
import { ByteReader, ByteWriter } from '../../base/bytes.js';
import { BrokerError, TooLarge } from '../../core/errors.js';
import { decodeFailure, encodeFailure } from '../nats/frames.js';
import { readError, writeError } from './values.js';

function overLink(error: BrokerError): BrokerError {
  const w = new ByteWriter();
  writeError(w, error);
  return readError(new ByteReader(w.buffer, 0, w.length));
}

describe.each([
  ['a link', overLink],
  ['the bus', (error: BrokerError) => decodeFailure(encodeFailure(error))],
])('an error that another node sends over %s', (_, send) => {
  it.each([
    new TooLarge('Message is too large'),
    new BrokerError('limit', 'Too many queues'),
    new BrokerError('not-found', 'There is no queue '),
  ])('keeps its class, which decides whether clients retry: $message', (error) => {
    const arrived = send(error);
    expect([arrived.constructor, arrived.kind, arrived.message]).toEqual([
      error.constructor,
      error.kind,
      error.message,
    ]);
  });
});
