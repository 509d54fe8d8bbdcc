import type { Shared } from '../shared.ts';
import {
  APIS,
  decodeRequest,
  encodeResponse,
  encodeResponseInSteps,
  readRequestHeader,
  SIZE_PREFIX_BYTES,
  type Api,
  type ApiName,
  type Requests,
  type Responses,
} from '../wire/codec.ts';
import { ErrorCode, KafkaError, MalformedRequest } from '../wire/errors.ts';
import type { ProduceOutline } from '../wire/oversized-produce.ts';
import { readProduce, writeProduce } from '../wire/produce-codec.ts';
import type { Connection } from './connection.ts';
import type { Handler, Handlers, OpenHandler } from './handler.ts';
import { KAFKA_RIGHTS } from './declarations.ts';
import { warnUnsupported } from './unsupported.ts';

/** The size of any request but Produce. Some of them wait for minutes, outside the budget for incoming requests. */
const OTHER_REQUEST_BYTES_MAX = 16 * 2 ** 20;
/** A request may have enough list items to name every topic and partition, and in any case this many. Its work grows with them. */
const ELEMENTS_MIN = 60_000;

/** Kafka's keys are far below this. Any other key comes from a client of another protocol. */
const API_KEY_MAX = 255;

/** A request that has been read. */
export interface Incoming {
  readonly bytes: number;
  readonly isPipelined: boolean;
  /** Resolves with the response, or with undefined if there is none. */
  run(): Promise<Uint8Array[] | undefined>;
}

/** Finds the handler of a request. Throws MalformedRequest if it cannot be read, or has a key or a version that was not offered. */
export function incomingOf(
  frame: Buffer,
  connection: Connection,
  shared: Shared,
  handlers: Handlers,
): Incoming {
  if (connection.login.expectsBareMessage)
    return { bytes: frame.length, isPipelined: false, run: answerBare.bind(undefined, frame, connection) };
  const { api, apiKey, apiVersion: version, correlationId, clientId, body } = readRequestHeader(frame);
  const handler = api && (handlers[api.name] as Handler<ApiName> | OpenHandler<ApiName> | undefined);
  if (api === undefined || handler === undefined) {
    const asked = `sent a request with the API key ${apiKey}, which Polymq does not support. Its connection was closed.`;
    if (apiKey >= 0 && apiKey <= API_KEY_MAX)
      warnUnsupported(connection, clientId ?? '', `API key ${apiKey}`, asked);
    throw new MalformedRequest(`Requests with the key ${apiKey} are not supported`);
  }
  const [minVersion, maxVersion] = handler.versions;
  const bytes = frame.length;
  if (bytes > OTHER_REQUEST_BYTES_MAX && api.name !== 'Produce')
    throw new MalformedRequest(
      `A ${api.name} request has ${bytes} bytes, and the limit is ${OTHER_REQUEST_BYTES_MAX}`,
    );
  if (version >= minVersion && version <= maxVersion) {
    if ('handle' in handler) connection.login.requireUnexpired();
    // A login would take several ticks, during which a later request could overtake this one.
    const isPipelined = mayPipeline(handler, shared) && connection.login.client !== undefined;
    const { maxTopics, maxPartitions } = shared.config;
    const request =
      (api.name === 'Produce' ? readProduce(version, body) : undefined) ??
      decodeRequest(api, version, body, Math.max(maxTopics + maxPartitions, ELEMENTS_MIN));
    const decoded = { api, version, correlationId, clientId: clientId ?? '', request };
    return { bytes, isPipelined, run: () => run(decoded, handler, connection, shared) };
  }
  if (api.name !== 'ApiVersions') {
    const asked = `sent version ${version} of ${api.name}, but Polymq supports only ${minVersion} to ${maxVersion}. Its connection was closed.`;
    warnUnsupported(connection, clientId ?? '', `version of ${api.name}`, asked);
    throw new MalformedRequest(`Version ${version} of ${api.name} is not supported`);
  }
  // The client learns from this, in the layout of version 0, which version to try next.
  const refusal = { errorCode: ErrorCode.UNSUPPORTED_VERSION, apiKeys: [{ apiKey, minVersion, maxVersion }] };
  return {
    bytes,
    isPipelined: false,
    run: async () => encodeResponse(APIS.ApiVersions, 0, correlationId, refusal),
  };
}

/** Kafka closes the connection, after which a producer sends the same request again until its time is up. */
export function refusalOfOversized(
  { bytes, version, correlationId, acks, topics }: ProduceOutline,
  { config, counters }: Shared,
): Incoming {
  const refusal = {
    baseOffset: -1,
    errorCode: ErrorCode.MESSAGE_TOO_LARGE,
    errorMessage: `The request has ${bytes} bytes, and CONNECTORS_KAFKA_MAX_REQUEST_BYTES allows ${config.maxRequestBytes}.`,
  };
  const responses = topics.map(({ name, partitions }) => ({
    name,
    partitionResponses: partitions.map((index) => ({ index, ...refusal })),
  }));
  return {
    bytes: 0,
    isPipelined: false,
    async run() {
      counters.requests_total++;
      if (acks === 0) throw new MalformedRequest(refusal.errorMessage);
      return encodeResponse(APIS.Produce, version, correlationId, { responses });
    },
  };
}

function mayPipeline(handler: Handler<ApiName> | OpenHandler<ApiName>, { partitioned }: Shared): boolean {
  if (!('handle' in handler)) return false;
  return handler.isPipelined === 'locally' ? partitioned === undefined : handler.isPipelined === true;
}

/** Such an exchange has no way to report an error, so a failed login only closes the connection. */
async function answerBare(message: Buffer, connection: Connection): Promise<Uint8Array[] | undefined> {
  try {
    const { authBytes } = await connection.login.answer(message);
    const size = Buffer.alloc(SIZE_PREFIX_BYTES);
    size.writeInt32BE(authBytes.length);
    return [size, authBytes];
  } catch (caught) {
    if (!(caught instanceof KafkaError)) throw caught;
    connection.isClosing = true;
    return undefined;
  }
}

interface Decoded {
  readonly api: Api;
  readonly version: number;
  readonly correlationId: number;
  readonly clientId: string;
  readonly request: Requests[ApiName];
}

async function run(
  { api, version, correlationId, clientId, request }: Decoded,
  handler: Handler<ApiName> | OpenHandler<ApiName>,
  connection: Connection,
  shared: Shared,
): Promise<Uint8Array[] | undefined> {
  connection.clientId = clientId;
  shared.counters.requests_total++;
  let response;
  if ('handleOpen' in handler) {
    response = await handler.handleOpen(request, {
      version,
      clientId,
      connection,
      shared,
    });
  } else {
    const { login } = connection;
    if (login.client === undefined) await login.withoutSasl(clientId);
    // A pipelined request must not wait here, so its handler copes with a registry that lags.
    const catchingUp = handler.isPipelined === true ? undefined : shared.current();
    if (catchingUp !== undefined) {
      await catchingUp;
      // After a pause of this node, the client may have gone on elsewhere, and its old EndTxn would end its next transaction.
      if (!connection.socket.readable) return undefined;
    }
    response = await handler.handle(request, {
      version,
      clientId,
      connection,
      shared,
      client: login.access.clientFor(api.name),
      rights: KAFKA_RIGHTS[api.name],
    });
  }
  if (response === undefined) return undefined;
  // A small Metadata request can ask for every partition. Other responses must not wait: ShareFetch's records already count as sent.
  if (api.name === 'Metadata')
    return connection.slice.run(encodeResponseInSteps(api, version, correlationId, response));
  const frame =
    api.name === 'Produce'
      ? writeProduce(version, correlationId, response as Responses['Produce'])
      : undefined;
  return frame === undefined ? encodeResponse(api, version, correlationId, response) : [frame];
}
