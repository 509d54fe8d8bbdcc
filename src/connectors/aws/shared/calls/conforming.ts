// What the kinds that a file can declare have in common.
import { isIdentified } from '../../../../core/access/authority.ts';
import type { ChannelName } from '../../../../core/channel-name.ts';
import { BrokerError } from '../../../../core/errors.ts';
import type { Change } from '../../../../core/registry/types.ts';
import { withMethods } from '../../../kit/access/with-methods.ts';
import type { DeclaredKind } from '../../../kit/declared/declared-kinds.ts';
import type { Actor, Definition, ResourceOperations } from '../../../kit/resources/resources.ts';
import type { AwsContext } from '../context.ts';
import type { Call, ServiceOperation } from './operation.ts';

/** `update` sets what a definition lists. `conform` also returns everything else to its default. */
export type ConformingOperations<D extends Definition> = ResourceOperations<D> &
  Pick<DeclaredKind<D>, 'conform'> &
  Partial<Pick<DeclaredKind, 'remove'>>;

/** Whether a repeated definition leaves a resource with this owner. What the configuration declares has no owner. */
export function keepsOwner({ client }: Pick<Actor, 'client'>, owner: string | undefined): boolean {
  return owner === undefined || isIdentified(client);
}

/** The same deletion, which fails as a whole with `precondition` unless the channels that `holdsMessages` selects are empty. */
export function onlyIfEmpty<C extends AwsContext, O extends ServiceOperation<C>>(
  deletion: O & ServiceOperation<C>,
  holdsMessages: (channel: ChannelName) => boolean,
): O {
  const guarded = (change: Change): Change =>
    (change.do === 'delete-queue' || change.do === 'delete-log') && holdsMessages(change.channel)
      ? { ...change, ifEmpty: true }
      : change;
  return {
    ...deletion,
    run(call: Call<C>) {
      const own = call.services.broker;
      const broker = withMethods(own, { change: (changes) => own.change(changes.map(guarded)) });
      return deletion.run({ ...call, services: { ...call.services, broker } });
    },
  };
}

/** The refusal to delete, with `ifEmpty`, a topic, bus or group whose parts would go with it. */
export function stillInUse(label: string, parts: string): BrokerError {
  return new BrokerError('precondition', `Cannot delete the ${label}: it still has ${parts}`);
}

/** A JSON attribute as a value, so that spaces and the order of keys do not count. A number that would lose digits stays text. */
export function parsedAttribute(text: string): unknown {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  return JSON.parse(text, (_key, value: unknown, { source = '' }) =>
    typeof value === 'number' && String(value) !== source ? { number: source } : value,
  );
}
