import type { HeadRequest } from '../../../transport/http/head-step.js';
import { credentialOf } from '../wire/request.js';
import { escapeXml } from '../wire/xml.js';

/** LocalStack answers 501, but several SDKs retry every status from 500 up. */
const STATUS = 400;
const SERVICE_NAME = /^[\w.-]{1,64}$/;
/** The services with XML errors whose requests are not forms. */
const REST_XML: readonly string[] = ['route53', 'cloudfront'];

/** The AWS service that a request is for, in lower case. Undefined when its headers and URL do not tell. */
export function serviceOf(request: HeadRequest): string | undefined {
  const target = request.header('x-amz-target');
  if (target?.startsWith('AmazonSQS.') === true) return 'sqs';
  if (target?.startsWith('AWSEvents.') === true) return 'events';
  const authorization = request.header('authorization');
  // Only S3 has this form of signature version 2.
  if (authorization?.startsWith('AWS ') === true) return 's3';
  const queryAt = request.url.indexOf('?');
  const query = queryAt < 0 ? undefined : new Map(new URLSearchParams(request.url.slice(queryAt)));
  const name = credentialOf(authorization, query)[3] ?? target?.split(/[._]/, 1)[0] ?? '';
  return SERVICE_NAME.test(name) ? name.toLowerCase() : undefined;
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
  const protocol = request.header('smithy-protocol') === undefined ? [] : ['smithy-protocol', 'rpc-v2-cbor'];
  return [['Content-Type', type, 'x-amzn-ErrorType', code, ...protocol], body];
}

function errorOf(
  request: HeadRequest,
  service: string,
  message: string,
  code: string,
): readonly [string, string | Buffer] {
  const type = request.header('content-type') ?? '';
  const fields = `<Code>${code}</Code><Message>${escapeXml(message)}</Message>`;
  if (service === 's3') return ['application/xml', `<Error>${fields}</Error>`];
  if (service === 'ec2')
    return ['text/xml', `<Response><Errors><Error>${fields}</Error></Errors></Response>`];
  if (type.includes('x-www-form-urlencoded') || /[?&]Action=/.test(request.url) || REST_XML.includes(service))
    return ['text/xml', `<ErrorResponse><Error><Type>Sender</Type>${fields}</Error></ErrorResponse>`];
  const error = { __type: code, message };
  if (type.includes('cbor')) return [type, cborOf(error)];
  return [type.startsWith('application/x-amz-json') ? type : 'application/json', JSON.stringify(error)];
}

/** A small map of ASCII strings in CBOR (RFC 8949), each with a two-byte length. */
function cborOf(map: Readonly<Record<string, string>>): Buffer {
  const entries = Object.entries(map);
  const texts = entries
    .flat()
    .flatMap((text) => [Buffer.of(0x79, text.length >> 8, text.length), Buffer.from(text)]);
  return Buffer.concat([Buffer.of(0xa0 + entries.length), ...texts]);
}
