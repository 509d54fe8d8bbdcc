import type { Handlers, OpenCall, OpenHandler } from '../session/handler.ts';
import { KAFKA_POINTS } from '../strict-points.ts';
import { APIS } from '../wire/codec.ts';
import { ErrorCode, quoted } from '../wire/errors.ts';

const LIBRARY_CHARS_MAX = 128;
const SOFTWARE_FROM = 3;
const SOFTWARE = /^[a-z\d]([a-z\d.-]*[a-z\d])?$/i;

export function apiVersions(handlersOf: () => Handlers): OpenHandler<'ApiVersions'> {
  return {
    versions: [0, 4],
    handleOpen({ clientSoftwareName, clientSoftwareVersion }, call) {
      const { connection } = call;
      if (!acceptsSoftware(clientSoftwareName, clientSoftwareVersion, call))
        return { errorCode: ErrorCode.INVALID_REQUEST };
      if (clientSoftwareName !== '')
        connection.library = `${clientSoftwareName} ${clientSoftwareVersion}`.slice(0, LIBRARY_CHARS_MAX);
      const handlers = handlersOf();
      const apiKeys = Object.values(APIS).flatMap(({ name, key }) => {
        const versions = handlers[name]?.versions;
        return versions === undefined
          ? []
          : { apiKey: key, minVersion: versions[0], maxVersion: versions[1] };
      });
      return { apiKeys };
    },
  };
}

function acceptsSoftware(name: string, release: string, { version, shared, connection }: OpenCall): boolean {
  if (version < SOFTWARE_FROM || (SOFTWARE.test(name) && SOFTWARE.test(release))) return true;
  const point = KAFKA_POINTS['kafka-software-name'];
  // A client that has yet to log in must not be able to write to the log.
  if (connection.login.isPending) return !shared.strict.enforces(point);
  const problem = `Kafka refuses a client with the software name ${quoted(name)} and the version ${quoted(release)}.`;
  return !shared.strict.applies(point, name, problem);
}
