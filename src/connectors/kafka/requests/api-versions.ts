import type { Handlers, OpenHandler } from '../session/handler.js';
import { APIS } from '../wire/codec.js';

const LIBRARY_CHARS_MAX = 128;

export function apiVersions(handlersOf: () => Handlers): OpenHandler<'ApiVersions'> {
  return {
    versions: [0, 4],
    handleOpen({ clientSoftwareName, clientSoftwareVersion }, { connection }) {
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
