import type { GuardedPort } from '../../../transport/browser-guard/guard.js';
import type { RestConfig } from './config.js';

/** The `REST_CORS_*` settings, for the browser guard. No GET of this API changes anything, except for subscriptions. */
export function guardedPort(config: RestConfig): GuardedPort {
  return {
    kindOfGet: (url) => (url.startsWith('/ce/') ? 'action' : 'read'),
    cors: {
      origins: config.corsAllowOrigins,
      methods: config.corsAllowMethods,
      headers: config.corsAllowHeaders,
      exposedHeaders: config.corsExposeHeaders,
      credentials: config.corsAllowCredentials,
      maxAgeSeconds: config.corsMaxAge,
    },
  };
}
