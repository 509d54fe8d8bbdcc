import type { Authority } from '../../../../core/access/authority.ts';
import type { ConsumerConnection } from '../../../../core/ports/observer.ts';
import { retryOnConflict } from '../../../../core/registry/conflicts.ts';
import type { Pieces } from '../../../../transport/http1/pieces.ts';
import type { Declaration } from '../../../kit/access/declarations.ts';
import type { Input } from './input.ts';
import type { StructureShape } from '../../wire/shape.ts';
import type { AwsContext } from '../context.ts';

/** One request, independent of its wire protocol. */
export interface Call<C = AwsContext> {
  /** The part of the context that the operation has asked for, with the caller's region, account and broker. */
  readonly services: C;
  /** The caller's identity in the access rules. Without rules, it is `WITHOUT_RULES`. */
  readonly client: Authority;
  readonly input: Input;
  /** Every string in the input is ASCII without a quote, backslash or control character. Absent: not known. */
  readonly hasPlainStrings?: boolean | undefined;
  /** The request's access key, or `anonymous` if it has none. */
  readonly senderId: string;
  /** Whether the request is signed. If signatures are checked, the signature is also valid. */
  readonly signed: boolean;
  /** The scheme, host and port that the client used, without a trailing slash. */
  readonly origin: string;
  /** The request's path, which may name a queue. */
  readonly path: string;
  /** Set for a call of the configuration or the admin API. */
  readonly isInProcess?: true;
  /** Set by the routing if an earlier attempt has lost its leader, and may have had its effect. */
  isRepeat?: boolean | undefined;
  /** Absent for a call from this process, and often for one that another node has forwarded. */
  readonly connection?: ConsumerConnection | undefined;
  /** Of an audited request: records that it has succeeded. */
  readonly noteSuccess?: (() => void) | undefined;
  /** Returns a header's value. `name` must be in lower case. */
  header(name: string): string | undefined;
  /** Runs `work` with a signal that fires when the client disconnects or the connector drains. */
  whileConnected<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T>;
  /** Whether the client has disconnected. Not for use inside `whileConnected`. */
  isPeerGone(): boolean;
}

/** The rights that an operation needs, and whether it is audited. */
export type OperationAccess<C = AwsContext> = Declaration<Call<C>>;

/** One operation of a service. `C` is the context that it uses, and `R` its response. */
export interface ServiceOperation<C = AwsContext, R = unknown> {
  readonly name: string;
  readonly access: OperationAccess<C>;
  readonly run: (call: Call<C>) => R | Promise<R>;
}

/** An operation of SQS, SNS or STS, with the shapes that the Query protocol needs to read its input and write its output. */
export interface Operation<C = AwsContext, R = unknown> extends ServiceOperation<C, R> {
  readonly input: StructureShape;
  /** Undefined if the operation returns nothing: no result element in XML, and `{}` in JSON. */
  readonly output: StructureShape | undefined;
  /** Whether a request may be unsigned although signatures are required. Default: false. */
  readonly allowsUnsigned?: (input: Input) => boolean;
  /** A serializer that is faster than JSON.stringify, for the most frequent operations. */
  readonly toJson?: (result: R) => string | Pieces;
}

/** An operation that reads the registry and changes it with a compare-and-set. It runs again after a concurrent change. */
export function retriedOperation<C extends AwsContext = AwsContext>(definition: Operation<C>): Operation<C> {
  return operation<C>({
    ...definition,
    run: (call) => retryOnConflict(call.services.broker, () => definition.run(call)),
  });
}

/** Keeps the result's type inside the operation's file. */
export function operation<C = AwsContext, R = unknown>(definition: Operation<C, R>): Operation<C> {
  return definition as Operation<C>;
}
