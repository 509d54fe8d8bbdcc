import { isIdentified, WITHOUT_RULES } from '../../../../core/access/authority.ts';
import { BrokerError } from '../../../../core/errors.ts';
import { authorize } from '../../../kit/access/declarations.ts';
import type { Actor } from '../../../kit/resources/resources.ts';
import { SNS_ERRORS, SQS_ERRORS } from '../errors.ts';
import { EVENTS_ERRORS } from '../events-errors.ts';
import type { Input } from './input.ts';
import type { Call, Operation, ServiceOperation } from './operation.ts';
import { AwsError } from '../../wire/error.ts';
import { configOfKey } from '../namespaces.ts';
import { brokerForCall } from '../access/call-broker.ts';
import type { AwsContext } from '../context.ts';

/** A call that comes from this process instead of an HTTP request. The caller has checked the permissions, so no rule applies to it. */
export function inProcessCall<C extends AwsContext>(services: C, senderId: string, input: Input): Call<C> {
  return {
    services,
    client: WITHOUT_RULES,
    input,
    senderId,
    signed: true,
    isInProcess: true,
    origin: services.origin(),
    path: '/',
    header: () => undefined,
    isPeerGone: () => false,
    whileConnected: (work) => work(new AbortController().signal),
  };
}

/** Runs one operation with the permission checks that the endpoint makes. */
export type Run<C> = (actor: Actor, operation: Operation<C>, input: Input) => Promise<unknown>;

export function runnerOf<C extends AwsContext>(services: C, service: 'sqs' | 'sns'): Run<C> {
  return async ({ client, senderId }, operation, input) => {
    if (!isIdentified(client)) return operation.run(inProcessCall(services, senderId, input));
    const asked = { services, service, operation: operation.name, input, path: '/' };
    const own = { ...services, broker: brokerForCall(client, asked) };
    return runAuthorized(operation, { ...inProcessCall(own, senderId, input), client });
  };
}

export async function runAuthorized<C>(
  { name, access, run }: ServiceOperation<C>,
  call: Call<C>,
): Promise<unknown> {
  const noteSuccess = authorize(call.client, name, access, call);
  const result = await run(call);
  noteSuccess?.();
  return result;
}

/** The services for calls in the namespace of the resource with this key. */
export function servicesOfKey<C extends AwsContext>(services: C, key: string): C {
  return { ...services, config: configOfKey(services.config, key) };
}

export function brokerErrorOf(caught: unknown): BrokerError {
  if (!(caught instanceof AwsError)) return BrokerError.from(caught);
  const { kind, message, isClientError } = caught;
  if (
    kind === SQS_ERRORS.queueDoesNotExist ||
    kind === SNS_ERRORS.notFound ||
    kind === EVENTS_ERRORS.notFound
  )
    return new BrokerError('not-found', message);
  if (kind === SQS_ERRORS.queueNameExists || kind === EVENTS_ERRORS.alreadyExists)
    return new BrokerError('already-exists', message);
  return new BrokerError(isClientError ? 'invalid-argument' : 'unavailable', message);
}
