/** A host name, an IPv4 address or a bracketed IPv6 address, with an optional port. */
const HOST = /^(?:[\w.-]+|\[[\da-f:.]+\])(?::\d{1,5})?$/i;
const PORT_MAX = 65_535;
/** These are left out whatever the scheme, because a proxy behind a TLS terminator reports port 80 for https. */
const DEFAULT_PORTS: readonly number[] = [80, 443];

/** Returns the value of a request header by its lower-case name. */
type Header = (name: string) => string | undefined;

/**
 * The scheme, host and port that the client called, for URLs in responses. Proxies report them in X-Forwarded-Proto, X-Forwarded-Host
 * and X-Forwarded-Port, or in Forwarded (RFC 7239). Malformed values are ignored.
 */
export function clientOrigin(header: Header, encrypted: boolean, defaultHost: string): string {
  const scheme = encrypted || forwarded(header, 'proto').toLowerCase() === 'https' ? 'https' : 'http';
  const original = forwarded(header, 'host');
  const host = HOST.test(original) ? original : (header('host') ?? '');
  if (host === '') return `${scheme}://${defaultHost}`;
  const portText = firstOf(header('x-forwarded-port'));
  const port = /^\d+$/.test(portText) ? Number(portText) : 0;
  // A port in the host is the one that the client used. The proxy's own may be mapped to it.
  const addsPort = port > 0 && port <= PORT_MAX && !DEFAULT_PORTS.includes(port) && !/:\d+$/.test(host);
  return `${scheme}://${host}${addsPort ? `:${port}` : ''}`;
}

function forwarded(header: Header, name: 'proto' | 'host'): string {
  const own = firstOf(header(`x-forwarded-${name}`));
  if (own !== '') return own;
  for (const pair of firstOf(header('forwarded')).split(';')) {
    const [key = '', value = ''] = pair.trim().split('=');
    if (key.toLowerCase() === name) return value.replace(/^"(.*)"$/, '$1');
  }
  return '';
}

/** Each proxy appends its own value to a list, so the first one describes the client's request. */
function firstOf(list: string | undefined): string {
  return list?.split(',', 1)[0]?.trim() ?? '';
}
