import { Transform, type Readable } from 'node:stream';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { OVER_BUDGET_TEXT, type BodyBudget } from '../../base/body-budget.ts';
import { BrokerError } from '../../core/errors.ts';

/** Shorter bodies are not counted: the number of connections bounds them. */
const UNCOUNTED_BYTES_MAX = 16 * 1024;

/** Counts request bodies against the budget while they arrive. A body that does not fit fails with `unavailable`. */
export function countRequestBodies(app: FastifyInstance, bodies: BodyBudget | undefined): void {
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
