// The requests that manage KRaft's controllers, which Polymq does not have.
import type { Handlers } from '../../session/handler.ts';
import { ErrorCode } from '../../wire/errors.ts';

/** User interfaces take this code to mean that the cluster does not use KRaft. */
const NO_QUORUM = {
  errorCode: ErrorCode.UNSUPPORTED_VERSION,
  errorMessage: "Polymq has no KRaft quorum. Its nodes and their leaders are shown in Polymq's console.",
};
const NO_FEATURES = {
  errorCode: ErrorCode.INVALID_UPDATE_VERSION,
  errorMessage: 'Polymq has no feature levels that can be changed.',
};

export const CONTROLLER_HANDLERS: Handlers = {
  DescribeQuorum: { versions: [0, 2], handle: () => NO_QUORUM },
  AddRaftVoter: { versions: [0, 1], handle: () => NO_QUORUM },
  RemoveRaftVoter: { versions: [0, 0], handle: () => NO_QUORUM },
  UnregisterBroker: { versions: [0, 0], handle: () => NO_QUORUM },
  UnregisterController: { versions: [0, 0], handle: () => NO_QUORUM },
  UpdateFeatures: { versions: [0, 2], handle: () => NO_FEATURES },
};
