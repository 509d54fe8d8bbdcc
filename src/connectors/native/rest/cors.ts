import type { GuardedPort } from '../../kit/browser-guard/guard.js';
import type { RestConfig } from './config.js';

/** The `REST_CORS_*` settings, for the browser guard. No GET of this API changes anything, except for WebSocket upgrades. */
export function guardedPort(config: RestConfig): GuardedPort {
  return {
    kindOfGet: () => 'read',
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
