import type { FastifyInstance } from 'fastify';
import { keepingNumbers } from '../../../base/exact-json.ts';
import type { BodyBudget } from '../../../base/body-budget.ts';
import { jsonLimitProblem, type JsonLimits } from '../../../base/json-limits.ts';
import { countRequestBodies } from '../../../transport/api/body-budget.ts';
import { BrokerError } from '../../../core/errors.ts';

/** The largest request has 1,000 messages with their tags. */
const JSON_LIMITS: JsonLimits = { valuesMax: 110_000, containersMax: 10_000, itemsMax: 10_000 };

/** A definition may hold a user's JSON as a structure, such as the input of a schedule. Messages hold theirs as text. */
const DEFINITION_ROUTE = /\/resources\/:kind(\/:id)?$/;

/** Counts request bodies against the budget while they arrive, and checks the structure of their JSON before it is parsed. */
export function limitRequestBodies(app: FastifyInstance, bodies: BodyBudget | undefined): void {
  const parse = app.getDefaultJsonParser('error', 'error');
  app.addContentTypeParser<string>('application/json', { parseAs: 'string' }, (request, text, done) => {
    const fault = jsonLimitProblem(text, JSON_LIMITS);
    if (fault !== undefined) done(new BrokerError('invalid-argument', fault));
    else if (!DEFINITION_ROUTE.test(request.routeOptions.url ?? '')) void parse(request, text, done);
    else void parse(request, text, (error, body: unknown) => done(error, keepingNumbers(body, text)));
  });
  countRequestBodies(app, bodies);
}
