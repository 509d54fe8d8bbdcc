import type { HeadRequest } from '../http/head-step.ts';

/** Tells the broker's own ports from other servers. Whoever could make the broker call them would act with the broker's place in the network. */
export interface OwnPorts {
  /** Whether a connection to this IP address and port would reach this process. */
  has(address: string, port: number): boolean;
  /**
   * The broker's entry in the Via header of its requests (RFC 9110, section 7.6.3). All nodes of a cluster have the same. It shows what no
   * address can: a request that comes back through a proxy or a published port, or that reaches another node.
   */
  via(): string;
}

export const OWN_PORT = 'the broker does not call its own ports';
export const STATUS_LOOP = 508;
/** Repeats the Via entry in the refusal of the broker's own request. */
export const LOOP_HEADER = 'polymq-loop';

/** Refuses a request that this broker or its cluster has sent. Returns whether it did. */
export function refuseOwnRequest(request: HeadRequest, ownPorts: OwnPorts): boolean {
  if (request.header('via')?.includes(ownPorts.via()) !== true) return false;
  request.reply(STATUS_LOOP, ['Content-Type', 'text/plain', LOOP_HEADER, ownPorts.via()], OWN_PORT);
  return true;
}
