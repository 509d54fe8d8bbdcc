import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readLogin } from '../../test/support/deployments/host-node.ts';
import type { Environment } from '../../test/support/deployments/program.ts';
import type { Endpoint } from '../../test/support/uniform-clients/client.ts';

interface Secured {
  readonly settings: Environment;
  /** What the clients need. They log in as the administrator. */
  readonly access: Pick<Endpoint, 'authority' | 'login'>;
}

/** Runs `polymq secure`, which writes a configuration with TLS, logins and the audit log into `folder`. */
export function secure(main: string, folder: string): Secured {
  execFileSync(process.execPath, [main, 'secure', folder], { stdio: ['ignore', 'ignore', 'inherit'] });
  return {
    settings: {
      POLYMQ_CONFIG: join(folder, 'polymq.yaml'),
      CONNECTORS_AMQP_TLS_PORT: '0',
      CONNECTORS_KAFKA_TLS_PORT: '0',
      CONNECTORS_MQTT_TLS_PORT: '0',
      CONNECTORS_STOMP_TLS_PORT: '0',
    },
    access: {
      authority: readFileSync(join(folder, 'ca.pem'), 'utf8'),
      login: readLogin(join(folder, 'admin.env')),
    },
  };
}
