import { Readable } from 'node:stream';
import type { FastifyInstance, FastifyReply } from 'fastify';
import { serializeInPieces } from '../../messages/long-body.ts';

/** Streams each JSON reply that has a long message body. */
export function streamLongReplies(app: FastifyInstance): void {
  // A serializer cannot return a stream, so it leaves the pieces for the next hook.
  const streamed = new WeakMap<FastifyReply, AsyncIterable<string>>();
  app.addHook('preSerialization', (_request, reply, payload, done) => {
    reply.serializer((value) => {
      const text = serializeInPieces(value);
      if (typeof text === 'string') return text;
      streamed.set(reply, text);
      return '';
    });
    done(null, payload);
  });
  app.addHook('onSend', (_request, reply, payload, done) => {
    const pieces = streamed.get(reply);
    done(null, pieces === undefined ? payload : Readable.from(pieces, { objectMode: false }));
  });
}
