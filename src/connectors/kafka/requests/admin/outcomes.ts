import { Slice } from '../../../../base/slices.ts';
import { failureOf, TOPIC_CODES } from '../../session/failures.ts';
import type { Call } from '../../session/handler.ts';
import { distinct, mapInSlices, repeatedKeys } from '../../session/lists.ts';
import { ErrorCode, KafkaError } from '../../wire/errors.ts';
import { ADMINISTRATION } from '../../../../core/access/resource.ts';
import { isRefused } from '../../session/rights.ts';

/** A change that fails with `unavailable` may still take effect, which is what a time-out means to an admin client. */
const CODES = { ...TOPIC_CODES, unavailable: ErrorCode.REQUEST_TIMED_OUT };
/** Each change may touch a thousand partitions. */
const CHANGES_AT_ONCE = 10;

interface Outcome {
  readonly errorCode: number;
  readonly errorMessage: string | null;
}

interface Subjects<Item, Fields> {
  /** Items with one key are about the same topic or resource. */
  keyOf(item: Item): string;
  /** The fields that say in the response which item is meant. */
  fieldsOf(item: Item): Fields;
}

/** Runs one change for each item. As in Kafka, an item that is repeated is not changed and gets one error. */
export function changeEach<Item, Fields extends object>(
  items: readonly Item[],
  call: Call,
  subjects: Subjects<Item, Fields>,
  change: (item: Item) => Promise<object | undefined>,
): Promise<(Fields & Outcome)[]> {
  const keyOf = (item: Item): string => subjects.keyOf(item);
  const repeated = repeatedKeys(items, keyOf);
  const slice = new Slice();
  const outcomeOf = async (item: Item): Promise<Fields & Outcome> => {
    if (items.length > 1 && slice.mustQueue()) await slice.next();
    const fields = subjects.fieldsOf(item);
    try {
      if (repeated.has(keyOf(item)))
        throw invalidRequest('The request names this topic or resource more than once.');
      return { ...fields, ...(await change(item)), errorCode: ErrorCode.NONE, errorMessage: null };
    } catch (caught) {
      return { ...fields, ...failureOf(caught, call, CODES) };
    }
  };
  return mapInSlices(distinct(items, keyOf), outcomeOf, CHANGES_AT_ONCE);
}

const NO_ADMINISTRATOR: Outcome = {
  errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
  errorMessage:
    'This request needs an administrator of the broker, one of CONNECTORS_KAFKA_SUPER_USERS, or an ACL for the cluster.',
};

/** Checks once that the client may change users, ACLs or quotas. Returns the function that runs each change of its request. */
export function administering(call: Call): (change: () => Promise<void>) => Promise<Outcome> {
  if (isRefused(call, 'cluster')) return async () => NO_ADMINISTRATOR;
  return (change) =>
    change().then(
      () => ({ errorCode: ErrorCode.NONE, errorMessage: null }),
      (caught: unknown) => failureOf(caught, call, CODES),
    );
}

/** For a change that reaches beyond what an ACL for the cluster can delegate. */
export function requireSuperUser({ client, connection }: Call, action: string): void {
  if (connection.login.access.isSuperUser) return;
  client.noteRefusal({ kind: 'log', access: 'manage', channel: ADMINISTRATION });
  throw new KafkaError(
    NO_ADMINISTRATOR.errorCode,
    `Only an administrator of the whole broker may ${action}.`,
  );
}

export const BY_NAME: Subjects<{ readonly name: string }, { readonly name: string }> = {
  keyOf: ({ name }) => name,
  fieldsOf: ({ name }) => ({ name }),
};

export function invalidRequest(message: string): KafkaError {
  return new KafkaError(ErrorCode.INVALID_REQUEST, message);
}
