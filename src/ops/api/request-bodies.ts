import { Transform, type Readable } from 'node:stream';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { OVER_BUDGET_TEXT, type BodyBudget } from '../../base/body-budget.js';
import { jsonLimitFault, type JsonLimits } from '../../base/json-limits.js';
import { BrokerError } from '../../core/errors.js';

/** The largest request has 1,000 messages with their tags. */
const JSON_LIMITS: JsonLimits = { valuesMax: 110_000, containersMax: 10_000, itemsMax: 10_000 };
/** Shorter bodies are not counted: the number of connections bounds them. */
const UNCOUNTED_BYTES_MAX = 16 * 1024;

/** Counts request bodies against the budget while they arrive, and checks the structure of their JSON before it is parsed. */
export function limitRequestBodies(app: FastifyInstance, bodies: BodyBudget | undefined): void {
  const parse = app.getDefaultJsonParser('error', 'error');
  app.addContentTypeParser<string>('application/json', { parseAs: 'string' }, (request, text, done) => {
    const fault = jsonLimitFault(text, JSON_LIMITS);
    if (fault === undefined) void parse(request, text, done);
    else done(new BrokerError('invalid-argument', fault));
  });
  if (bodies === undefined) return;
  app.addHook('preParsing', (request, reply, payload, done) => {
    if (!mayBeLong(request)) {
      done(null, payload);
      return;
    }
    const body = counted(payload, bodies);
    // After an early answer nobody reads the body any more.
    reply.raw.once('close', () => body.destroy());
    done(null, body);
  });
}

function mayBeLong({ headers }: FastifyRequest): boolean {
  return (
    headers['transfer-encoding'] !== undefined || Number(headers['content-length']) > UNCOUNTED_BYTES_MAX
  );
}

function counted(payload: Readable, bodies: BodyBudget): Transform {
  let bytes = 0;
  const overBudget = (): BrokerError => new BrokerError('unavailable', OVER_BUDGET_TEXT);
  const claim = bodies.claim({ isPaused: false, evict: () => void body.destroy(overBudget()) });
  const body = new Transform({
    transform(chunk: Buffer, _encoding, next) {
      bytes += chunk.length;
      next(claim.hold(bytes) ? null : overBudget(), chunk);
    },
  });
  // Fastify listens for errors only while it reads.
  body.on('error', () => undefined);
  body.once('close', () => {
    claim.release();
    payload.unpipe(body).resume();
  });
  payload.once('error', (error) => body.destroy(error));
  return payload.pipe(body);
}
