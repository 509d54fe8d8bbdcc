import type { Handler, Handlers } from '../../session/handler.ts';
import { CLUSTER_DENIED } from '../../session/operations.ts';
import { ErrorCode, quoted } from '../../wire/errors.ts';
import type {
  AlterClientQuotasRequestEntryData as Entry,
  DescribeClientQuotasRequest,
} from '../../wire/gen/messages.ts';
import { isRefused } from '../../session/rights.ts';
import type { QuotaSubject } from '../../../kit/quotas/quota.ts';
import { distinct, mapInSlices, repeatedKeys } from '../../session/lists.ts';
import { CLIENT_ID, ENTITY_TYPES, IP, RATES, ratesOf, subjectOf, USER } from '../../access/quota-entries.ts';
import { administering, invalidRequest, requireSuperUser } from './outcomes.ts';

type Filter = DescribeClientQuotasRequest['components'];

/** How a filter matches the name of an entity. */
const EXACT = 0;
const DEFAULT = 1;
const ANY = 2;

const READ_ONLY = {
  errorCode: ErrorCode.INVALID_REQUEST,
  errorMessage:
    'Quotas are read-only, because this broker has no administrator. Use `polymq secure`, or set CONNECTORS_KAFKA_AUTHORIZER=true.',
};

const describeClientQuotas: Handler<'DescribeClientQuotas'> = {
  versions: [0, 1],
  handle({ components, strict }, call) {
    const { shared } = call;
    const refusal = isRefused(call, 'cluster') ? CLUSTER_DENIED : refusalOf(components);
    if (refusal !== undefined) return { ...refusal, entries: null };
    const entries = (shared.quotas?.byteRates() ?? [])
      .map(({ subject, rates }) => ({
        entity: entityOf(subject),
        values: [...RATES]
          .map(([key, direction]) => ({ key, value: rates[direction] }))
          .filter(({ value }) => value !== undefined),
      }))
      // A strict filter matches only entities whose every part it names.
      .filter(
        ({ entity }) => matches(components, entity) && (!strict || entity.length === components.length),
      );
    return { errorMessage: null, entries };
  },
};

function refusalOf(filter: Filter): { errorCode: number; errorMessage: string } | undefined {
  const unknown = filter.find(({ entityType }) => !ENTITY_TYPES.has(entityType));
  if (unknown !== undefined)
    return {
      errorCode: ErrorCode.UNSUPPORTED_VERSION,
      errorMessage: `The entity type ${quoted(unknown.entityType)} is not supported.`,
    };
  const isValid =
    (filter.length === 1 || filter.every(({ entityType }) => entityType !== IP)) &&
    new Set(filter.map(({ entityType }) => entityType)).size === filter.length &&
    filter.every(({ matchType, match }) =>
      match === null ? matchType === DEFAULT || matchType === ANY : matchType === EXACT,
    );
  if (isValid) return undefined;
  return {
    errorCode: ErrorCode.INVALID_REQUEST,
    errorMessage:
      'A filter may name each entity type once, and ip only alone. It has a name only for an exact match.',
  };
}

function matches(filter: Filter, entity: Entry['entity']): boolean {
  return filter.every(({ entityType, matchType, match }) =>
    entity.some((part) => part.entityType === entityType && (matchType === ANY || match === part.entityName)),
  );
}

function entityOf({ user, application }: QuotaSubject): Entry['entity'] {
  return Object.entries({ [CLIENT_ID]: application, [USER]: user }).flatMap(([entityType, entityName]) =>
    entityName === undefined ? [] : { entityType, entityName },
  );
}

const alterClientQuotas: Handler<'AlterClientQuotas'> = {
  versions: [0, 1],
  async handle({ entries, validateOnly }, call) {
    const { quotas, authorizer } = call.shared;
    if (quotas === undefined || authorizer.scram === undefined)
      return { entries: entries.map(({ entity }) => ({ entity, ...READ_ONLY })) };
    const repeated = repeatedKeys(entries, formatEntity);
    const alter = async (entry: Entry): Promise<void> => {
      if (repeated.has(formatEntity(entry)))
        throw invalidRequest('The request names this entity more than once.');
      const subject = subjectOf(entry);
      const rates = ratesOf(entry);
      if (authorizer.clients.hasRules && 'send' in rates && subject.application === undefined)
        requireSuperUser(call, "change a user's producer_byte_rate, which applies to all protocols");
      await quotas.changeRates({ subject, rates }, validateOnly);
      const changes = entry.ops.map(({ key, value, remove }) => (remove ? `-${key}` : `${key}=${value}`));
      if (!validateOnly)
        call.client.noteChange(
          'AlterClientQuotas',
          `${changes.join(' ')} for ${formatEntity(entry)}`,
          'user',
        );
    };
    const run = administering(call);
    return {
      entries: await mapInSlices(distinct(entries, formatEntity), async (entry) => ({
        entity: entry.entity,
        ...(await run(() => alter(entry))),
      })),
    };
  },
};

function formatEntity({ entity }: Entry): string {
  return entity
    .map(
      ({ entityType, entityName }) =>
        `${entityType} ${entityName === null ? 'default' : JSON.stringify(entityName)}`,
    )
    .sort()
    .join(', ');
}

export const CLIENT_QUOTA_HANDLERS: Handlers = {
  DescribeClientQuotas: describeClientQuotas,
  AlterClientQuotas: alterClientQuotas,
};
