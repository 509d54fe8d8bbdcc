import type { HeadRequest } from '../http/head-step.ts';

/** What CORS answers say to a page that is allowed (https://fetch.spec.whatwg.org/#http-cors-protocol). */
export interface CorsSettings {
  readonly methods: string;
  /** Empty: those that the browser asks for. */
  readonly headers: string;
  readonly exposedHeaders: string;
  readonly credentials: boolean;
  readonly maxAgeSeconds: number;
}

export const DEFAULT_CORS: CorsSettings = {
  methods: 'GET,HEAD,POST,PUT,PATCH,DELETE',
  headers: '',
  // The AWS SDKs read the error type and the request id from headers, and correct their clock by Date.
  exposedHeaders: 'x-amzn-RequestId,x-amzn-ErrorType,x-amzn-query-error,Date,Retry-After,*',
  credentials: false,
  maxAgeSeconds: 600,
};

/** The headers of every response to a page. `origin` is the page's Origin header, or `*`. */
export function corsHeaders(
  { credentials, exposedHeaders }: CorsSettings,
  origin: string,
): readonly string[] {
  return [
    'Access-Control-Allow-Origin',
    origin,
    ...(origin === '*' ? [] : ['Vary', 'Origin']),
    ...(credentials ? ['Access-Control-Allow-Credentials', 'true'] : []),
    ...(exposedHeaders === '' ? [] : ['Access-Control-Expose-Headers', exposedHeaders]),
  ];
}

/** The additional headers of the response to a preflight request. */
export function preflightHeaders(cors: CorsSettings, request: HeadRequest): readonly string[] {
  const headers =
    cors.headers === '' ? (request.header('access-control-request-headers') ?? '') : cors.headers;
  const isPrivateNetwork = request.header('access-control-request-private-network') === 'true';
  return [
    'Access-Control-Allow-Methods',
    cors.methods,
    ...(headers === '' ? [] : ['Access-Control-Allow-Headers', headers]),
    ...(cors.maxAgeSeconds === 0 ? [] : ['Access-Control-Max-Age', String(cors.maxAgeSeconds)]),
    ...(isPrivateNetwork ? ['Access-Control-Allow-Private-Network', 'true'] : []),
  ];
}
