import http, { type AgentOptions } from 'node:http';

export type ProxyEnv = AgentOptions['proxyEnv'];

/** The `proxyEnv` of Node's own agents. Undefined without `NODE_USE_ENV_PROXY` or `--use-env-proxy`. */
export function nodeProxyEnv(): ProxyEnv {
  return (http.globalAgent as { readonly options?: AgentOptions }).options?.proxyEnv;
}

/** Whether there is a proxy for the URL's scheme. Only Node's agent knows whether `NO_PROXY` exempts the host. */
export function mayUseProxy({ protocol }: URL, env: ProxyEnv): boolean {
  const name = protocol === 'https:' ? 'https_proxy' : 'http_proxy';
  return Boolean(env?.[name]) || Boolean(env?.[name.toUpperCase()]);
}
