/** Hints for failed connections, because the errors of OpenSSL and the operating system rarely say what to do. */

export interface ConnectionFailure {
  readonly message: string;
  readonly code?: string | undefined;
}

const NO_KNOWN_AUTHORITY: ReadonlySet<string> = new Set([
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_GET_ISSUER_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'DEPTH_ZERO_SELF_SIGNED_CERT',
]);

/** The first line of what went wrong, without the places in OpenSSL's sources. */
export function plainReason({ message, code }: ConnectionFailure): string {
  if (message === '') return code ?? 'unknown reason';
  const tls = /SSL routines:[^:]*:([^:]+)/.exec(message)?.[1];
  // Node.js adds advice for its own command line, which would contradict the hint.
  return tls ?? message.replace(/(\n|; if the root CA is installed).*/s, '');
}

/** Undefined when there is no hint for this failure. */
export function connectionHint(api: string, { message, code = '' }: ConnectionFailure): string | undefined {
  if (code === 'ECONNREFUSED')
    return 'Check that the broker is running and that --api (POLYMQ_API) points to its API port.';
  if (NO_KNOWN_AUTHORITY.has(code))
    return "The broker's certificate is not signed by a trusted CA. Pass the CA certificate with --ca (POLYMQ_CA).";
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return "The broker's certificate is for a different host name. Use that name in --api.";
  if (/certificate required|handshake failure/.test(message))
    return 'The broker requires a client certificate signed by its CA. Pass one with --cert and --key.';
  if (/wrong version number|packet length too long/.test(message))
    return 'This port does not use TLS. Use http:// instead of https://.';
  if (code !== 'ECONNRESET' && message !== 'socket hang up') return undefined;
  return api.startsWith('http://')
    ? 'If the broker uses TLS, use https:// instead of http://.'
    : 'If the broker requires client certificates, check that --cert is signed by its CA.';
}
