import type { Login } from '../../support/uniform-clients/client.ts';
import type { using } from './client.ts';

export type { Client, Received, Target } from './client.ts';
export type { Login };

export type Variables = Readonly<Record<string, string>>;

/** What the suite needs to know of one way to use a connector. */
export interface Driver extends Readonly<ReturnType<typeof using>> {
  readonly name: string;
  /** The name of the connector's descriptor. */
  readonly connector: string;
  /** The resource that holds the messages: its kind, and the protocol's term for it. */
  readonly kind: string;
  readonly type: string;
  /** The resource's name in lists, if that is not the name that `Client.create` got. */
  readonly nameOf?: (name: string) => string;
  /** The channel that `send` addresses, if that is a topic or an exchange in front of the queue. */
  readonly entryOf?: (name: string) => string;
  /** Present if a send to a name that does not exist is not refused. */
  readonly createsOnSend?: Exception;
  /** Present if a topic needs no creation and selects messages by its name alone, and `create` needs only the right to read it. */
  readonly hasOpenTopics?: Exception;
  /** Present if `remove` with the name of another user's queue succeeds, and leaves that queue alone. */
  readonly removesOwnOnly?: Exception;
  /** Present if a send to a name that does not exist is refused before the broker has the message. */
  readonly refusesBeforeSend?: Exception;
  /** Present if the protocol's queue must be the real one. Creating it under an alias then fails with an error that says so. */
  readonly aliased?: Exception;
  /** What a connection must send before it counts as this protocol's, on a port that several share. */
  readonly greeting?: string;
  /** Settings for every broker of the suite that spare the client a wait. */
  readonly settings?: Variables;
  /** The part of a configuration file that declares what `Client.create` creates. */
  declare(name: string): object;
  /** Settings that let these users log in, if their tokens are not enough. */
  loginSettings?(logins: readonly Login[]): Variables;
  /** How the client reports each refusal. */
  readonly errors: Readonly<Record<'unauthenticated' | 'forbidden' | 'unavailable' | 'tooLarge', RegExp>>;
  /** A body of this size is too large under these settings. */
  readonly tooLarge: { readonly bytes: number; readonly settings?: Variables };
  /** Begins a large request without credentials, never finishes it, and resolves with the answer, which must match `refusal`. */
  readonly largeRequest: { begin(port: number): Promise<string>; readonly refusal: RegExp };
  /** Sends a request with a value of this depth, which must fail with `refusal`. */
  readonly nesting:
    | Exception
    | {
        send(portOf: (listener: string) => number, depth: number): Promise<unknown>;
        readonly refusal: RegExp;
      };
  /** The variable that limits the listener's connections. */
  readonly connectionsVariable: string | Exception;
  /** The variable that `polymq dev` prints with the listener's address. */
  readonly addressVariable: string | Exception;
  /** How long a received message may stay unsettled. */
  readonly leaseMs: number | Exception;
  /** The tag that other protocols see for the attribute `colour`. Default: the same name and value. */
  readonly tagOf?: ((colour: string) => readonly [name: string, value: string]) | Exception;
  /** What the trace calls a message that `Client.createForRed` keeps out. Absent: the protocol has no filters or routing. */
  readonly unmatchedEvent?: 'filtered' | 'dropped';
}

/** Why a connector differs from the rule. The suite then checks what it does instead. */
export interface Exception {
  readonly exception: string;
}

export function isException(value: unknown): value is Exception {
  return typeof value === 'object' && value !== null && 'exception' in value;
}
