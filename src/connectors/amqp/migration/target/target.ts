import * as v from 'valibot';
import { percentEncode } from '../../../../base/percent.ts';
import { ownBrokerOf } from '../../../../core/access/own-authority.ts';
import { nameOf } from '../../../../core/access/principal.ts';
import { BrokerError } from '../../../../core/errors.ts';
import { retryOnConflict } from '../../../../core/registry/conflicts.ts';
import type { MigrationSteps } from '../../../kit/migration.ts';
import type { LocalAccess } from '../../access/local-access.ts';
import { Api } from '../../management/api.ts';
import { httpErrorOf } from '../../management/http-error.ts';
import type { Caller } from '../../management/known-users.ts';
import { REQUESTS, type Answers, type Requests, type Step } from '../steps.ts';
import { importPart, planImport } from './definitions.ts';
import { Intake } from './intake.ts';
import { Subscribers } from './subscribers.ts';
import type { AdminContext } from '../../shovels/running.ts';

const REPEATS_KIND = 'amqp.migration-repeats';

type Handlers = { readonly [S in Step]: (request: Requests[S], caller: Caller) => Promise<Answers[S]> };

/** The broker's half of `polymq migrate rabbitmq`. */
export function migrationSteps(
  context: AdminContext,
  users: LocalAccess,
  listeners: Api['listeners'],
): MigrationSteps {
  const api = new Api(context, users, listeners);
  const intake = new Intake(context, (source, add) => addRepeats(context, { source, add, isLast: false }));
  const subscribers = new Subscribers(context);
  // Two commands may bring the same user, who is imported and then marked as migrated.
  let imported: Promise<unknown> = Promise.resolve();
  const handlers: Handlers = {
    plan: (request, caller) => planImport(api, caller, request),
    import: (request, caller) => {
      const done = imported.then(() => importPart(api, caller, request));
      imported = done.catch(() => undefined);
      return done;
    },
    room: (request) => intake.room(request),
    store: (request, { identity }) => intake.store(request, identity.user),
    counts: (request) => intake.counts(request),
    repeats: (request) => addRepeats(context, request),
    subscribers: (request) => subscribers.poll(request),
  };
  const run = <S extends Step>(step: S, request: Requests[S], caller: Caller) =>
    handlers[step](request, caller);
  return async (principal, step, request, origin) => {
    if (!Object.hasOwn(REQUESTS, step))
      throw new BrokerError(
        'not-found',
        `A migration has no step '${step}'. Use the command of the broker's version.`,
      );
    const read = v.safeParse(REQUESTS[step as Step], request);
    if (!read.success)
      throw new BrokerError(
        'invalid-argument',
        `The field '${v.getDotPath(read.issues[0]) ?? ''}' of the step '${step}' is missing or invalid.`,
      );
    const identity = { user: nameOf(principal), principal, origin, tags: ['administrator'] };
    try {
      return await run(step as Step, read.output, { identity, password: undefined, via: 'migration' });
    } catch (caught) {
      const { status, message } = httpErrorOf(caught);
      if (caught instanceof BrokerError || status === 500) throw caught;
      throw new BrokerError(status === 503 ? 'unavailable' : 'invalid-argument', message);
    }
  };
}

function addRepeats(
  context: AdminContext,
  { source, add, isLast }: Requests['repeats'],
): Promise<Answers['repeats']> {
  const broker = ownBrokerOf(context);
  const place = { kind: REPEATS_KIND, key: percentEncode(source) };
  return retryOnConflict(broker, async () => {
    const entry = broker.registry.get<number>(place.kind, place.key);
    const total = (entry?.value ?? 0) + add;
    if (!isLast && add > 0)
      await broker.change([{ do: 'put', ...place, value: total, expected: entry?.version ?? 0 }]);
    if (isLast && entry !== undefined) await broker.change([{ do: 'remove', ...place }]);
    return { total };
  });
}
