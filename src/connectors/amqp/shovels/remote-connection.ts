import { readFile, stat } from 'node:fs/promises';
import { isIP } from 'node:net';
import { checkServerIdentity, type ConnectionOptions } from 'node:tls';
import { connect, credentials, type ChannelModel } from 'amqplib';
import { parseAllowList } from '../../../transport/outgoing/allow-list.ts';
import { allowedLookup } from '../../../transport/outgoing/allowed-lookup.ts';
import { SHOVEL_LIMITS } from './limits.ts';
import type { RemoteBroker } from './uri.ts';
import { tlsFilesProblem } from '../../../input/files/key-pair.ts';

export interface RemoteLogin {
  readonly remote: RemoteBroker;
  readonly vhost: string;
  /** Names the connection at the other broker. */
  readonly name: string;
  /** `CONNECTORS_AMQP_SHOVEL_ALLOW`. */
  readonly allowed: string;
}

/** The default of RabbitMQ's shovels. */
const HEARTBEAT_SECONDS = 10;
const NOT_ALLOWED = 'the host is not allowed by CONNECTORS_AMQP_SHOVEL_ALLOW';

/** Connects to a host on the allow-list. `cut` destroys the socket, at any time. */
export async function connectRemote(
  { remote, vhost, name, allowed }: RemoteLogin,
  cut: AbortSignal,
): Promise<ChannelModel> {
  const { isTls, host, port, options } = remote;
  const allow = parseAllowList(allowed);
  if (allow === undefined || (isIP(host) > 0 && !allow.allowsAddress(host))) throw new Error(NOT_ALLOWED);
  const address = {
    protocol: isTls ? 'amqps' : 'amqp',
    hostname: host,
    port,
    vhost: encodeURIComponent(vhost),
    heartbeat: Number(options.heartbeat ?? HEARTBEAT_SECONDS),
    channelMax: Number(options.channel_max ?? 0),
    frameMax: Number(options.frame_max ?? 0),
  };
  const socketOptions = {
    ...(isTls && (await tlsOptionsOf(remote))),
    credentials: credentialsOf(remote),
    clientProperties: { connection_name: name },
    lookup: allowedLookup(allow, NOT_ALLOWED),
    timeout: Number(options.connection_timeout ?? SHOVEL_LIMITS.connectMs),
    noDelay: true,
    signal: cut,
  };
  cut.throwIfAborted();
  return connect(address, socketOptions);
}

function credentialsOf({ user, password, options }: RemoteBroker) {
  const mechanism = options.auth_mechanism?.toLowerCase();
  if (mechanism === 'external') return credentials.external();
  return mechanism === 'amqplain' ? credentials.amqplain(user, password) : credentials.plain(user, password);
}

/** The files are read for each connection, so a renewed certificate is picked up. */
async function tlsOptionsOf({ options }: RemoteBroker): Promise<ConnectionOptions> {
  const { cacertfile, certfile, keyfile = certfile, server_name_indication: servername } = options;
  const files = {
    ca: await readPem(cacertfile),
    cert: await readPem(certfile),
    key: await readPem(keyfile),
    passphrase: options.password,
  };
  const problem = tlsFilesProblem(files);
  if (problem !== undefined) throw new Error(`the TLS files of the URI cannot be used: ${problem}`);
  return {
    ...files,
    rejectUnauthorized: options.verify !== 'verify_none',
    // Erlang's `disable` also skips the check of the name. Here the host's name is checked then.
    ...(servername !== undefined && servername !== 'disable' && expecting(servername)),
  };
}

/** SNI cannot carry an IP address, so that is only looked for in the certificate. */
function expecting(name: string): ConnectionOptions {
  return isIP(name) === 0
    ? { servername: name }
    : { checkServerIdentity: (_host, certificate) => checkServerIdentity(name, certificate) };
}

async function readPem(path: string | undefined): Promise<Buffer | undefined> {
  if (path === undefined) return undefined;
  const found = await stat(path);
  if (found.isFile() && found.size <= SHOVEL_LIMITS.fileBytes) return readFile(path);
  throw new Error(`${path} is not a file of at most ${SHOVEL_LIMITS.fileBytes} bytes`);
}
