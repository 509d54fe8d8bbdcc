import type { Handlers } from '../../session/handler.js';
import { ErrorCode } from '../../wire/errors.js';

/** As Kafka answers without an authorizer. User interfaces and MirrorMaker take this code to mean that there are no ACLs. */
const NO_ACLS = {
  errorCode: ErrorCode.SECURITY_DISABLED,
  errorMessage: 'Polymq has no Kafka ACLs. Use its access rules instead.',
};

export const ACL_HANDLERS: Handlers = {
  DescribeAcls: { versions: [0, 3], handle: () => NO_ACLS },
  CreateAcls: { versions: [0, 3], handle: ({ creations }) => ({ results: creations.map(() => NO_ACLS) }) },
  DeleteAcls: { versions: [0, 3], handle: ({ filters }) => ({ filterResults: filters.map(() => NO_ACLS) }) },
};
