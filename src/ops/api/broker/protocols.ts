import type { CatalogEntry, ProtocolCatalog } from '../../protocols.ts';
import type { Json } from '../responses/json.ts';
import type { Routes } from '../security/declared-routes.ts';

type ProtocolsJson = Json<'Protocols'>;

/** `GET /api/v1/protocols` → `{ protocols, listeners }`: what a client needs to show protocols that it does not know. */
export function protocolRoutes(app: Routes, catalog: ProtocolCatalog): void {
  app.get('/api/v1/protocols', (): ProtocolsJson => ({
    protocols: catalog.connectors.flatMap(protocolsOf),
    listeners: catalog.connectors.flatMap(listenersOf),
  }));
}

function protocolsOf({ name, protocols, channels }: CatalogEntry): ProtocolsJson['protocols'] {
  return protocols.map(({ kinds, ...own }) => ({
    ...own,
    connector: name,
    channelPrefixes: channels
      .filter((channel) => kinds.some(({ kind }) => kind === channel.kind))
      .map(({ prefix }) => prefix),
    kinds: kinds.map((kind) => ({ tab: own.title, ...kind })),
  }));
}

function listenersOf({ listeners, protocols, clientExample }: CatalogEntry): ProtocolsJson['listeners'] {
  const { listener: exampleListener, ...example } = clientExample;
  return listeners.map(({ name, title, scheme }) => ({
    name,
    title,
    protocol: protocols[0].name,
    scheme,
    ...(name === exampleListener && { example }),
  }));
}
