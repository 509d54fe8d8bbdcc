import type { MigrationCommand } from '../../kit/migration.ts';

export const MIGRATION: MigrationCommand = {
  product: 'rabbitmq',
  description: 'move the definitions, users and messages of a running RabbitMQ into this broker',
  source:
    "RabbitMQ's management API, as http://user:password@host:15672. The password may be in RABBITMQ_PASSWORD instead",
  options: {
    '--amqp <uri>':
      "RabbitMQ's AMQP address, as amqp[s]://host:port (default: that host, with the port that RabbitMQ reports)",
    '--apply': 'copy the definitions and move the messages. Without it, only the plan is printed',
    '--follow': 'with --apply: until Ctrl-C, forward each queue whose consumers have left RabbitMQ',
  },
  lists: {
    '--vhost <name>': 'move only this virtual host',
    '--queue <name>': 'move only this queue',
    '--except-queue <name>': 'leave this queue in RabbitMQ',
    '--accept <name>': 'move in spite of the difference that has this name in the plan',
  },
  load: async () => (await import('./command/run.ts')).migrate,
};
