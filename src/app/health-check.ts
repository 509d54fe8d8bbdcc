import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { get as httpGet, type IncomingMessage } from 'node:http';
import { get as httpsGet } from 'node:https';
import { connect } from 'node:net';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { Command } from 'commander';
import { describeError } from '../core/errors.ts';
import { SystemClock } from '../base/clock.ts';
import { decryptKey, passphraseAt } from '../input/files/private-key.ts';
import { readPemFile } from '../input/files/read-file.ts';
import { isGiven } from '../ops/security/secret-text.ts';
import { hasTls } from '../ops/security/tls-settings.ts';
import { addSettings, configOf } from './cli/options.ts';
import type { Terminal } from './cli/terminal/output.ts';
import type { Config } from './settings.ts';
import { tlsFilesProblem } from '../input/files/key-pair.ts';

const PROBE_PATH = '/ready/consumers';
/** Shorter than the timeout of the image's HEALTHCHECK, so that the check reports its own reason. */
const TIMEOUT_MS = 5_000;
/** The address at which to reach a listener that is bound to all addresses. */
const LOOPBACK_OF: Readonly<Record<string, string>> = { '0.0.0.0': '127.0.0.1', '::': '::1' };

type Environment = Terminal['environment'];

export interface HealthResult {
  readonly healthy: boolean;
  readonly message: string;
}

/**
 * Asks the broker in the same container whether it can serve consumers. The address and the TLS settings come from the broker's own
 * sources: the environment, the configuration file and the flags in `commandLineFile`, a `/proc/PID/cmdline`. Never rejects.
 */
export async function checkHealth(environment: Environment, commandLineFile?: string): Promise<HealthResult> {
  try {
    const config = await brokerConfig(environment, await serveFlags(commandLineFile));
    return await probe(config, environment);
  } catch (error) {
    return { healthy: false, message: `Health check failed: ${describeError(error)}` };
  }
}

/** The arguments after `serve` or `dev`. An init process such as tini has them on its command line too; a shell script does not. */
async function serveFlags(commandLineFile: string | undefined): Promise<readonly string[]> {
  if (commandLineFile === undefined) return [];
  // Where the file is not readable, the environment and the configuration file still apply.
  const commandLine = await readFile(commandLineFile, 'utf8').catch(() => '');
  const words = commandLine.replace(/\0$/, '').split('\0');
  const at = words.findIndex((word) => word === 'serve' || word === 'dev');
  if (at < 0) return [];
  return [...(words[at] === 'dev' ? ['--profile', 'dev'] : []), ...words.slice(at + 1)];
}

async function brokerConfig(environment: Environment, flags: readonly string[]): Promise<Config> {
  // The broker has already logged any warning about its configuration.
  const discard = (): void => undefined;
  const command = addSettings(new Command()).exitOverride().configureOutput({ writeErr: discard });
  command.parse(flags, { from: 'user' });
  const input = (): Readable => Readable.from([]);
  const terminal = { environment, out: discard, error: discard, input, clock: new SystemClock() };
  return (await configOf(command, terminal)).config;
}

async function probe({ host, api, security }: Config, environment: Environment): Promise<HealthResult> {
  if (api.port === 0) throw new Error('API_PORT is 0, so the port is not known. Set it to a fixed port');
  const target = { host: LOOPBACK_OF[host] ?? host, port: api.port, signal: AbortSignal.timeout(TIMEOUT_MS) };
  // Without Node's own agent, the request never goes through a proxy.
  const request = { ...target, path: PROBE_PATH, agent: false };
  if (!hasTls(security) || security.allowPlain) return resultOf(httpGet(request));

  const identity = clientCertificate(environment);
  const hasAuthority = isGiven({ data: security.caData, file: security.caFilename });
  if (identity === undefined && hasAuthority && security.clientCert === 'required') {
    const socket = connect(target);
    await once(socket, 'connect').finally(() => socket.destroy());
    const hint = `It requires a client certificate: set POLYMQ_CERT and POLYMQ_KEY to check ${PROBE_PATH} too`;
    return { healthy: true, message: `The API port accepts connections. ${hint}` };
  }
  // The server's certificate names its public host, not this local address, and the request carries no secret.
  return resultOf(httpsGet({ ...request, ...identity, rejectUnauthorized: false }));
}

/** The client certificate that the `polymq` command uses too. */
function clientCertificate(environment: Environment): { cert: string; key: string } | undefined {
  const { POLYMQ_CERT: cert = '', POLYMQ_KEY: key = '' } = environment;
  if (cert === '' && key === '') return undefined;
  if (cert === '' || key === '') throw new Error('POLYMQ_CERT and POLYMQ_KEY must be set together');
  const { POLYMQ_KEY_PASSPHRASE: text = '', POLYMQ_KEY_PASSPHRASE_FILENAME: file = '' } = environment;
  const passphrase = passphraseAt('POLYMQ_KEY_PASSPHRASE', text, file);
  const pair = {
    cert: readPemFile('POLYMQ_CERT', cert),
    key: decryptKey('POLYMQ_KEY', readPemFile('POLYMQ_KEY', key), passphrase),
  };
  const problem = tlsFilesProblem(pair);
  if (problem !== undefined) throw new Error(`POLYMQ_CERT, POLYMQ_KEY: cannot be used for TLS: ${problem}`);
  return pair;
}

async function resultOf(request: ReturnType<typeof httpGet>): Promise<HealthResult> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request.on('response', resolve).on('error', (error) => {
      const timedOut = error.name === 'AbortError';
      reject(timedOut ? new Error(`the API port did not answer within ${TIMEOUT_MS} ms`) : error);
    });
  });
  const { statusCode = 0 } = response;
  const message = `GET ${PROBE_PATH} answered ${statusCode}: ${await text(response)}`;
  return { healthy: statusCode === 200, message };
}
