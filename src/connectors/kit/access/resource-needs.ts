import { need, type Needs } from './declarations.ts';

/** What the admin API and routes need to publish to a resource of any protocol. */
export const toPublish: Needs<{ readonly usesLog: boolean; readonly channel: string }> = ({
  usesLog,
  channel,
}) => [need('write', usesLog ? 'log' : 'queue', channel)];
