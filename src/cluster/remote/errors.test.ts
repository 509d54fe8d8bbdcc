import { describe, expect, it } from 'vitest';
import { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError, TooLarge } from '../../core/errors.ts';
import type { SendOutcome } from '../../core/queue-types.ts';
import { missingService } from '../features.ts';
import { decodeFailure, encodeFailure } from '../nats/frames.ts';
import { readOutcomes, writeOutcomes } from './answer-codec.ts';
import { NamesIn, NamesOut, readError, writeError } from './values.ts';

const TOO_LARGE = 'Message is too large: the limit is 10 bytes';
const SENT: SendOutcome = {
  ok: true,
  duplicate: false,
  channel: 'q' as ChannelName,
  sequence: 1,
  id: 'a',
  enqueuedAt: 1,
  expiresAt: 0,
  delayedTo: 0,
};

function frame(write: (w: ByteWriter) => void): ByteReader {
  const w = new ByteWriter();
  write(w);
  return new ByteReader(w.buffer, 0, w.length);
}

/** What the previous release writes of an error before its code. */
function writeAsOlderNode(w: ByteWriter, error: BrokerError): void {
  w.text(error.kind);
  w.text(error instanceof TooLarge ? `${error.message} ` : error.message);
}

function olderOutcomes(errors: readonly BrokerError[]): ByteReader {
  return frame((w) => {
    w.varint(errors.length);
    for (const error of errors) {
      w.u8(1);
      writeAsOlderNode(w, error);
    }
  });
}

function lastRefusal(r: ByteReader): BrokerError {
  return readOutcomes(r, { names: new NamesIn(), translators: new Map() }).findLast((one) => !one.ok)!.error;
}

const refused = (error: BrokerError): SendOutcome => ({ ok: false, error });
const outcomes = (all: readonly SendOutcome[]): ByteReader =>
  frame((w) => writeOutcomes(w, all, new NamesOut()));
const fieldsOf = (error: BrokerError): unknown[] => [
  error.constructor,
  error.kind,
  error.message,
  error.errorCode,
  error.detail,
];

type Send = (error: BrokerError) => BrokerError;

describe.each<{ way: string; send: Send }>([
  {
    way: 'a link',
    send: (error) => readError(frame((w) => writeError(w, error))),
  },
  {
    way: 'the outcomes of a send',
    send: (error) => lastRefusal(outcomes([refused(missingService('other')), SENT, refused(error), SENT])),
  },
  {
    way: 'the bus',
    send: (error) => decodeFailure(encodeFailure(error)),
  },
])('an error that another node sends over $way', ({ send }) => {
  it.each([
    new TooLarge('Too big', { errorCode: 'message-too-large' }),
    new BrokerError('precondition', 'Changed meanwhile', { errorCode: 'version-conflict', detail: 'entry' }),
    new BrokerError('limit', TOO_LARGE),
    new BrokerError('not-found', 'There is no queue '),
  ])('keeps its class and code, whatever its text: $message', (error) => {
    expect(fieldsOf(send(error))).toEqual(fieldsOf(error));
  });
});

it('begins a frame with exactly the bytes that an older node reads', () => {
  const error = new TooLarge(TOO_LARGE, { errorCode: 'message-too-large' });
  const one = frame((w) => writeAsOlderNode(w, error));
  expect(frame((w) => writeError(w, error)).bytes(one.end)).toEqual(one.bytes(one.end));
  const two = olderOutcomes([error, error]);
  expect(outcomes([refused(error), refused(error)]).bytes(two.end)).toEqual(two.bytes(two.end));
});
