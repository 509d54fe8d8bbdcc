import { clientOrigin } from '../../../transport/http/client-origin.ts';
import type { AwsConfig } from '../config/config.ts';
import { nameOfKey, prefixOfKey } from '../../kit/access/namespaces.ts';
import { queueNameOfUrl } from './names.ts';
import { defaultRegion, isDefaultRegion, keyOf, namespaceOf } from './namespaces.ts';
import { NO_REGION } from '../config/namespace-schema.ts';

/** The connector's own configuration and listening address. */
export interface OwnPlace {
  readonly config: AwsConfig;
  /** The host of a URL that no request leads to. Default: localhost. */
  readonly host?: string;
  readonly port: number;
  /** Whether every connection uses TLS. */
  readonly secure: boolean;
}

/** The parts of a request that show which address its client used. */
export interface Caller {
  /** Returns a header's value. `name` must be in lower case. */
  readonly header: (name: string) => string | undefined;
  /** Whether the request came over TLS. */
  readonly encrypted: boolean;
}

/**
 * The scheme, host and port of URLs in responses: the advertised ones, or else those that the client used, so that the
 * client can reach the URL.
 */
export function originOf({ config, host = 'localhost', port, secure }: OwnPlace, caller?: Caller): string {
  if (config.advertisedUrl !== '') return config.advertisedUrl.replace(/\/+$/, '');
  const origin = clientOrigin((name) => caller?.header(name), caller?.encrypted ?? secure, `${host}:${port}`);
  return config.advertisedHost === '' ? origin : withHost(origin, config.advertisedHost, port);
}

/** Without an advertised port, a client that called the advertised name keeps its own port, which may be a container's mapped one. */
function withHost(origin: string, advertised: string, ownPort: number): string {
  const [scheme = '', called = ''] = origin.split('://');
  const nameOf = (host: string): string => host.replace(/:\d+$/, '');
  const name = nameOf(advertised);
  if (name !== advertised) return `${scheme}://${name === '' ? nameOf(called) : ''}${advertised}`;
  return name === nameOf(called) ? origin : `${scheme}://${name}:${ownPort}`;
}

/**
 * URL of a queue: `{origin}/{account}/{name}`, or `{origin}/{region}.{account}/{name}` outside the default region. The region is no
 * segment of its own, because Terraform and other tools expect exactly two. `queueUrlStyle` selects one of LocalStack's forms instead.
 */
export function queueUrl(origin: string, config: AwsConfig, key: string): string {
  const { region, accountId } = namespaceOf(config, key);
  const styled =
    config.queueUrlStyle === 'off'
      ? undefined
      : styledBase(origin, config, defaultRegion({ region, accountId }));
  if (styled !== undefined) return `${styled}/${accountId}/${nameOfKey(key)}`;
  const isPlain = prefixOfKey(key) === '' || isDefaultRegion(config.defaultNamespace ?? config, region);
  return `${origin}/${isPlain ? '' : `${region}.`}${accountId}/${nameOfKey(key)}`;
}

/** LocalStack's name for this machine. Public DNS resolves it and all its subdomains to 127.0.0.1. */
const LOCALSTACK_DOMAIN = 'localhost.localstack.cloud';
/** The start of a host name in the styles `standard` and `domain`, with the region that each names. */
const STYLED_HOST = /^(?:sqs\.([a-z]{2}(?:-[a-z]+)+-\d+)|(?:([a-z]{2}(?:-[a-z]+)+-\d+)\.)?queue)\./;

/** What comes before the account in one of LocalStack's styles. Undefined if the style needs a subdomain of an IP address. */
function styledBase(origin: string, config: AwsConfig, region: string): string | undefined {
  const [scheme = '', called = ''] = origin.split('://');
  const [start = '', standardRegion] = STYLED_HOST.exec(called) ?? [];
  const isDynamic = config.queueUrlStyle === 'dynamic';
  if (config.queueUrlStyle === 'path' || (isDynamic && start === '')) return `${origin}/queue/${region}`;
  const isGiven = start !== '' || config.advertisedUrl !== '' || /^[^:]/.test(config.advertisedHost);
  const host = isGiven ? called.slice(start.length) : LOCALSTACK_DOMAIN + (/:\d+$/.exec(called)?.[0] ?? '');
  if (/^(\[|[\d.]+(:|\/|$))/.test(host)) return undefined;
  const isStandard = isDynamic ? standardRegion !== undefined : config.queueUrlStyle === 'standard';
  if (isStandard) return `${scheme}://sqs.${region}.${host}`;
  return `${scheme}://${region === 'us-east-1' ? '' : `${region}.`}queue.${host}`;
}

/** The region in the host of a URL. Without a style, the host is just the endpoint that the client called, and says nothing. */
function regionOfHost({ queueUrlStyle }: AwsConfig, url: string): string | undefined {
  const found = queueUrlStyle === 'off' ? null : STYLED_HOST.exec(url.split('://')[1] ?? '');
  return found === null ? undefined : (found[1] ?? found[2] ?? 'us-east-1');
}

/** The account in a queue URL, and its region in our form or in LocalStack's `/queue/{region}/{account}/{name}`. */
const URL_NAMESPACE =
  /(?:^|\/)(?:([a-z0-9-]{1,64})\.|queue\/([a-z0-9-]{1,64})\/)?(\d{12})\/[^/?]+\/?(?:\?|$)/;

/** What it takes to resolve a queue URL. */
export interface QueueLookup {
  readonly config: AwsConfig;
  readonly queues: { find(key: string): object | undefined };
}

/**
 * The key of the queue that a URL, a request path or a bare name stands for; '' when there is none. Applications often build URLs
 * themselves, so one without a region means the caller's region if the queue exists there, and otherwise the default region.
 */
export function queueKeyOfUrl({ config, queues }: QueueLookup, url: string): string {
  const name = queueNameOfUrl(url);
  if (config.defaultNamespace === undefined || name === '') return name;
  const [, ownForm, region = ownForm ?? regionOfHost(config, url), accountId] = URL_NAMESPACE.exec(url) ?? [];
  const key = keyOf(config, name, { region, accountId });
  if (region !== undefined || accountId === undefined || queues.find(key) !== undefined) return key;
  return keyOf(config, name, { region: NO_REGION, accountId });
}
