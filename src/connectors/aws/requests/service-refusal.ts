import type { HeadRequest } from '../../../transport/http/head-step.ts';
import { LAZY_SERVICES } from './lazy-services.ts';
import { credentialOf, pathOf } from '../wire/request.ts';
import { escapeXml } from '../wire/xml.ts';

/** LocalStack answers 501, but several SDKs retry every status from 500 up. */
const STATUS = 400;
const SERVICE_NAME = /^[\w.-]{1,64}$/;
/** The services with XML errors whose requests are not forms. */
const REST_XML: readonly string[] = ['route53', 'cloudfront'];

/** The path of a request in Smithy's RPC protocols. */
const RPC_PATH = /\/service\/([\w.]{1,64})\/operation\/\w+$/;
const LAZY = Object.values(LAZY_SERVICES).flatMap(({ api }) => api?.name ?? []);
/** The signing names of the services that Polymq has. */
export const SERVED: readonly string[] = ['sns', 'sqs', 'sts', ...LAZY];

/**
 * The AWS service that a request is for, in lower case. Undefined when its headers and URL do not tell. Another API or protocol that
 * is signed with the name of a served one gets a name of its own, such as `events/AWSEventsV2`.
 */
export function serviceOf(request: HeadRequest): string | undefined {
  const target = request.header('x-amz-target');
  if (request.header('smithy-protocol') !== undefined) {
    const api = RPC_PATH.exec(pathOf(request.url))?.[1] ?? 'rpc-v2';
    const signed = signingNameOf(request);
    return signed === undefined ? api : SERVED.includes(signed) ? `${signed}/${api}` : signed;
  }
  if (target?.startsWith('AmazonSQS.') === true) return 'sqs';
  if (target?.startsWith('AWSEvents.') === true) return 'events';
  const signed = signingNameOf(request);
  const api = target?.split(/[._]/, 1)[0] ?? '';
  if (!SERVICE_NAME.test(api)) return signed;
  return signed === 'events' ? `${signed}/${api}` : (signed ?? api.toLowerCase());
}

function signingNameOf(request: HeadRequest): string | undefined {
  const authorization = request.header('authorization');
  // Only S3 has this form of signature version 2.
  if (authorization?.startsWith('AWS ') === true) return 's3';
  const queryAt = request.url.indexOf('?');
  const query = queryAt < 0 ? undefined : new Map(new URLSearchParams(request.url.slice(queryAt)));
  const scope = credentialOf(authorization, query);
  // The scope of a multi-region signature has no region.
  const name = (scope[3] === 'aws4_request' ? scope[2] : scope[3]) ?? '';
  return SERVICE_NAME.test(name) ? name.toLowerCase() : undefined;
}

export const FORWARDING_ADVICE = 'CONNECTORS_AWS_OTHER_SERVICES_URL to an endpoint that has it, such as moto';

export function unsupportedServiceText(service: string | undefined): string {
  const name = service === undefined ? 'this service' : `the service '${service}'`;
  return `Polymq does not support ${name}. Set ${FORWARDING_ADVICE}.`;
}

/** Answers with an error in the format that the service's clients parse. */
export function refuseService(request: HeadRequest, service: string, message: string): void {
  request.reply(STATUS, ...serviceErrorOf(request, service, message));
}

/** The headers and the body of an error in the format that the service's clients parse. */
export function serviceErrorOf(
  request: HeadRequest,
  service: string,
  message: string,
  code = 'UnsupportedService',
): readonly [headers: readonly string[], body: string | Buffer] {
  const [type, body] = errorOf(request, service, message, code);
  const rpc = rpcFormatOf(request);
  const protocol = rpc === undefined ? [] : ['smithy-protocol', `rpc-v2-${rpc}`];
  return [['Content-Type', type, 'x-amzn-ErrorType', code, ...protocol], body];
}

function rpcFormatOf(request: HeadRequest): 'cbor' | 'json' | undefined {
  const protocol = request.header('smithy-protocol');
  return protocol === undefined ? undefined : protocol.endsWith('json') ? 'json' : 'cbor';
}

function errorOf(
  request: HeadRequest,
  service: string,
  message: string,
  code: string,
): readonly [string, string | Buffer] {
  const type = request.header('content-type') ?? '';
  const error = { __type: code, message };
  // An operation without input has no content type.
  if (rpcFormatOf(request) === 'cbor') return ['application/cbor', cborOf(error)];
  const fields = `<Code>${code}</Code><Message>${escapeXml(message)}</Message>`;
  if (service === 's3') return ['application/xml', `<Error>${fields}</Error>`];
  if (service === 'ec2')
    return ['text/xml', `<Response><Errors><Error>${fields}</Error></Errors></Response>`];
  if (type.includes('x-www-form-urlencoded') || /[?&]Action=/.test(request.url) || REST_XML.includes(service))
    return [
      'text/xml',
      `<?xml version="1.0"?><ErrorResponse><Error><Type>Sender</Type>${fields}</Error></ErrorResponse>`,
    ];
  if (type.includes('cbor')) return [type, cborOf(error)];
  return [type.startsWith('application/x-amz-json') ? type : 'application/json', JSON.stringify(error)];
}

/** A small map of strings in CBOR (RFC 8949), each with a two-byte length. */
function cborOf(map: Readonly<Record<string, string>>): Buffer {
  const entries = Object.entries(map);
  const texts = entries
    .flat()
    .map((text) => Buffer.from(text))
    .flatMap((bytes) => [Buffer.of(0x79, bytes.length >> 8, bytes.length), bytes]);
  return Buffer.concat([Buffer.of(0xa0 + entries.length), ...texts]);
}
