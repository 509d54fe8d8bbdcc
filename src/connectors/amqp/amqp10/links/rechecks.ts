/** As in RabbitMQ, a connection's new token makes the broker check the permissions of all its links again. */
import type { Link } from '../../../../transport/amqp10/dialect.ts';
import type { TranslatedConnection } from '../../translated/connection.ts';
import { endLink } from '../errors.ts';

const checks = new WeakMap<TranslatedConnection, Map<Link, () => void>>();

/** `check` throws if the link's user lacks a permission that it needs. */
export function addRecheck(connection: TranslatedConnection, link: Link, check: () => void): void {
  const links = checks.getOrInsertComputed(connection, () => new Map<Link, () => void>());
  links.set(link, check);
  link.onEnd(() => void links.delete(link));
}

export function recheckLinks(connection: TranslatedConnection): void {
  for (const [link, check] of checks.get(connection) ?? []) {
    try {
      check();
    } catch (caught) {
      endLink(connection, link, caught);
    }
  }
}
