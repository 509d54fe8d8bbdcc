// How the code of an error travels between nodes. Nodes before 0.5.0 send no code and ignore ours. They decide by the texts below, so
// those errors must keep their wording for as long as such a node can be in the cluster.
import type { BrokerError, BrokerErrorOptions, ErrorCode, ErrorKind } from '../errors.js';

/** Sent with every error, even if it has no code, so that its absence identifies an older node. */
export type SentCode = Pick<BrokerErrorOptions, 'errorCode' | 'detail'>;

/** A pattern's group is the error's `detail`. */
const OLDER_TEXTS: readonly (readonly [ErrorCode, readonly ErrorKind[], RegExp])[] = [
  ['message-too-large', ['limit'], /^Message is too large: the limit is \d+ bytes$/],
  ['missing-service', ['unavailable'], /^(?:nobody serves|The target node does not provide service) /],
  ['unexpected', ['internal'], /^internal error$/i],
  [
    'version-conflict',
    ['already-exists', 'not-found', 'precondition'],
    /^Version conflict: (.*) is at version \d+, expected \d+$/s,
  ],
  ['missing-channel', ['not-found'], /^(.*?) (?:Did you mean|To publish to) /s],
];

export function codeToSend({ errorCode, detail }: BrokerError): SentCode {
  return { errorCode, detail };
}

/** Infers the code of an error that arrived without one. */
export function codeFromOlderNode(kind: ErrorKind, message: string): SentCode {
  for (const [errorCode, kinds, pattern] of OLDER_TEXTS) {
    const match = kinds.includes(kind) ? pattern.exec(message) : null;
    if (match !== null) return { errorCode, detail: match[1] };
  }
  return {};
}
