import { Agent, request as httpRequest, type IncomingMessage } from 'node:http';
import { Agent as TlsAgent, request as httpsRequest } from 'node:https';
import { text as readText } from 'node:stream/consumers';
import { Option, type Command } from 'commander';
import * as v from 'valibot';
import { isLoopbackHost } from '../../../transport/net/loopback.ts';
import { stringifyExactJson } from '../../../base/exact-json.ts';
import { tryParseJson } from '../../../base/json.ts';
import { decryptKey } from '../../../input/files/private-key.ts';
import { FileError, readPemFile } from '../../../input/files/read-file.ts';
import { connectionHint, plainReason, type ConnectionFailure } from './connection-hints.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { tlsFilesProblem } from '../../../input/files/key-pair.ts';

/** The help does not show their values. */
const SECRET_VARIABLES = ['POLYMQ_TOKEN', 'POLYMQ_KEY_PASSPHRASE'];

const errorAnswer = v.object({ message: v.string() });

/** Longest time without a byte of an answer, besides what the call itself waits for. */
const SILENCE_MS = 30_000;

/** Like Node's own agents, but without a proxy. */
const POOL = { keepAlive: true, timeout: 5_000 };
const DIRECT = { plain: new Agent(POOL), tls: new TlsAgent(POOL) };

interface ApiOptions {
  readonly api: string;
  readonly token?: string;
  readonly clientId?: string;
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly keyPassphrase?: string;
  readonly keyPassphraseFile?: string;
}

interface Call {
  readonly method: string;
  readonly path: string;
  readonly body?: unknown;
  readonly waitMs: number;
  readonly signal?: AbortSignal | undefined;
}

interface Waiting {
  /** The broker may wait this long before it answers. */
  readonly waitMs?: number;
  /** Breaks the request off, with a failure. */
  readonly signal?: AbortSignal | undefined;
}

/** The broker answered a request with an error status. */
export class ApiRefusal extends CommandFailure {
  readonly status: number;

  constructor(status: number, message: string) {
    super(EXIT.failed, [message]);
    this.status = status;
  }
}

/** The broker has stopped answering, and may have carried out the request. */
export class LostConnection extends CommandFailure {}

/** Adds the options for connecting to a running broker to a command. */
export function addApi(command: Command, { environment }: Terminal): Command {
  const option = (flags: string, text: string, variable: string, fallback?: string): Option => {
    const value = environment[variable];
    const made = new Option(flags, `${text} [${variable}]`).helpGroup('Connection:');
    const preset = value === undefined || value === '' ? fallback : value;
    return preset === undefined
      ? made
      : made.default(preset, SECRET_VARIABLES.includes(variable) ? 'set' : preset);
  };
  return command
    .addOption(option('--api <url>', "URL of the broker's API port", 'POLYMQ_API', 'http://127.0.0.1:8080'))
    .addOption(option('--token <token>', 'token, if the broker requires authentication', 'POLYMQ_TOKEN'))
    .addOption(
      option(
        '--client-id <name>',
        'client id for the access policy, if the broker requires no token',
        'POLYMQ_CLIENT_ID',
      ),
    )
    .addOption(option('--ca <file>', 'CA certificate (PEM) for verifying an https broker', 'POLYMQ_CA'))
    .addOption(option('--cert <file>', 'client certificate (PEM)', 'POLYMQ_CERT'))
    .addOption(option('--key <file>', 'private key (PEM) of the client certificate', 'POLYMQ_KEY'))
    .addOption(option('--key-passphrase <text>', 'passphrase of an encrypted key', 'POLYMQ_KEY_PASSPHRASE'))
    .addOption(
      option('--key-passphrase-file <file>', 'file with that passphrase', 'POLYMQ_KEY_PASSPHRASE_FILENAME'),
    );
}

/** The admin API of a running broker. */
export class ApiClient {
  readonly #options: ApiOptions;
  readonly #tls: { readonly ca?: string; readonly cert?: string; readonly key?: string };
  #hasAnswered = false;

  constructor(command: Command) {
    this.#options = command.opts();
    const { ca, cert, key } = this.#options;
    if ((cert === undefined) !== (key === undefined))
      throw new CommandFailure(EXIT.usage, ['--cert and --key must be used together.']);
    this.#tls = {
      ...(ca === undefined ? {} : { ca: pemOf('--ca', ca) }),
      ...(cert === undefined ? {} : { cert: pemOf('--cert', cert) }),
      ...(key === undefined ? {} : { key: pemOf('--key', key, this.#options) }),
    };
    const problem = tlsFilesProblem(this.#tls);
    if (problem !== undefined)
      throw new CommandFailure(EXIT.usage, [
        `Cannot set up TLS with the files given in --ca, --cert and --key: ${problem}`,
      ]);
  }

  get<S extends v.GenericSchema>(
    schema: S,
    path: string,
    { waitMs = 0, signal }: Waiting = {},
  ): Promise<v.InferOutput<S>> {
    return this.#call(schema, { method: 'GET', path, waitMs, signal });
  }

  post<S extends v.GenericSchema>(
    schema: S,
    path: string,
    body: unknown,
    { waitMs = 0, signal }: Waiting = {},
  ): Promise<v.InferOutput<S>> {
    return this.#call(schema, { method: 'POST', path, body, waitMs, signal });
  }

  /** The lines of an answer that goes on until one side ends it. Empty ones show that the broker is there. */
  async *lines(path: string, signal: AbortSignal | undefined): AsyncIterable<string> {
    let rest = '';
    try {
      const answer = await this.#send({ method: 'GET', path, waitMs: 0, signal });
      if ((answer.statusCode ?? 0) >= 300) throw this.#refusal(answer, await readText(answer));
      for await (const text of answer.setEncoding('utf8')) {
        const lines = String(text).split('\n');
        lines[0] = rest + (lines[0] ?? '');
        rest = lines.pop() ?? '';
        yield* lines.filter((line) => line !== '');
      }
    } catch (error) {
      if (signal?.aborted === true) return;
      throw error instanceof CommandFailure ? error : this.#brokenOff(error);
    }
  }

  put<S extends v.GenericSchema>(schema: S, path: string, body: unknown): Promise<v.InferOutput<S>> {
    return this.#call(schema, { method: 'PUT', path, body, waitMs: 0 });
  }

  patch<S extends v.GenericSchema>(schema: S, path: string, body: unknown): Promise<v.InferOutput<S>> {
    return this.#call(schema, { method: 'PATCH', path, body, waitMs: 0 });
  }

  delete<S extends v.GenericSchema>(schema: S, path: string): Promise<v.InferOutput<S>> {
    return this.#call(schema, { method: 'DELETE', path, waitMs: 0 });
  }

  async #call<S extends v.GenericSchema>(schema: S, call: Call): Promise<v.InferOutput<S>> {
    const answer = await this.#send(call);
    const text = await readText(answer).catch((error: unknown) => {
      throw this.#brokenOff(error);
    });
    if ((answer.statusCode ?? 0) >= 300) throw this.#refusal(answer, text);
    const read = v.safeParse(schema, tryParseJson(text));
    if (read.success) return read.output;
    throw this.strange();
  }

  /** The failure for a response that does not have the expected shape. */
  strange(): CommandFailure {
    return new CommandFailure(EXIT.failed, [
      `Unexpected response from ${this.#options.api}. It is not Polymq's API port, or the broker runs an incompatible version.`,
    ]);
  }

  #send({ method, path, body, waitMs, signal }: Call): Promise<IncomingMessage> {
    const { api, token, clientId } = this.#options;
    const url = urlOf(api, path);
    const text = body === undefined ? undefined : stringifyExactJson(body);
    const headers = {
      ...(text === undefined
        ? {}
        : { 'content-type': 'application/json', 'content-length': Buffer.byteLength(text) }),
      ...(token === undefined ? {} : { authorization: `Bearer ${headerValueOf('--token', token)}` }),
      ...(clientId === undefined ? {} : { 'x-client-id': headerValueOf('--client-id', clientId) }),
    };
    const send = url.protocol === 'https:' ? httpsRequest : httpRequest;
    // A proxy would take a loopback address for its own machine.
    const direct = isLoopbackHost(url.hostname) && {
      agent: url.protocol === 'https:' ? DIRECT.tls : DIRECT.plain,
    };
    return new Promise((resolve, reject) => {
      const timeout = SILENCE_MS + waitMs;
      send(url, { method, headers, timeout, ...direct, ...this.#tls, ...(signal && { signal }) }, resolve)
        .on('response', () => (this.#hasAnswered = true))
        .on('error', (error) => reject(this.#hasAnswered ? this.#brokenOff(error) : this.#silence(error)))
        .on('timeout', function onTimeout(this: { destroy(error: Error): void }) {
          this.destroy(new Error(`timed out after ${timeout / 1000} seconds`));
        })
        .end(text);
    });
  }

  #refusal({ statusCode = 0 }: IncomingMessage, text: string): CommandFailure {
    const known = v.safeParse(errorAnswer, tryParseJson(text));
    const { api, token } = this.#options;
    const why = known.success ? known.output.message : `HTTP ${statusCode} from ${api}`;
    const needsToken = statusCode === 401 && token === undefined;
    return new ApiRefusal(
      statusCode,
      needsToken ? `${why.replace(/\.$/, '')}. Pass a token with --token or POLYMQ_TOKEN.` : why,
    );
  }

  /** The broker has answered before, so hints about the address or TLS would mislead. */
  #brokenOff(error: unknown): CommandFailure {
    const { api } = this.#options;
    return new LostConnection(EXIT.failed, [
      `Lost the connection to ${api}: ${plainReason(error as ConnectionFailure)}`,
    ]);
  }

  #silence(error: unknown): CommandFailure {
    const problem = error as ConnectionFailure;
    const { api } = this.#options;
    const hint = connectionHint(api, problem);
    return new CommandFailure(EXIT.failed, [
      `No response from ${api}: ${plainReason(problem)}`,
      ...(hint === undefined ? [] : [hint]),
    ]);
  }
}

function urlOf(api: string, path: string): URL {
  const text = `${api.replace(/\/+$/, '')}/api/v1/${path}`;
  if (/^https?:\/\//.test(text) && URL.canParse(text)) return new URL(text);
  throw new CommandFailure(EXIT.usage, [`--api: ${api} is not an http:// or https:// URL.`]);
}

/** A channel's name as a part of a path. */
export function inPath(name: string): string {
  return encodeURIComponent(name);
}

/** A path with those of the parameters that have a value. */
export function withQuery(
  path: string,
  parameters: Readonly<Record<string, string | number | undefined>>,
): string {
  const given = Object.entries(parameters).flatMap(([name, value]): [string, string][] =>
    value === undefined ? [] : [[name, String(value)]],
  );
  return `${path}?${new URLSearchParams(given).toString()}`;
}

function pemOf(option: string, path: string, passphrase?: ApiOptions): string {
  try {
    const pem = readPemFile(option, path);
    if (passphrase === undefined) return pem;
    return decryptKey(option, pem, {
      textSetting: 'POLYMQ_KEY_PASSPHRASE',
      text: passphrase.keyPassphrase ?? '',
      fileSetting: '--key-passphrase-file',
      file: passphrase.keyPassphraseFile ?? '',
    });
  } catch (error) {
    throw error instanceof FileError ? new CommandFailure(EXIT.usage, [error.message]) : error;
  }
}

/** Removes what a shell leaves around a value that it read from a file: a byte order mark and line endings. */
function headerValueOf(option: string, value: string): string {
  const text = value.trim();
  if (/^[\t\x20-\x7e\x80-\xff]*$/.test(text)) return text;
  throw new CommandFailure(EXIT.usage, [
    `${option} contains characters that an HTTP header cannot carry. If it was read from a file, save the file as UTF-8.`,
  ]);
}
