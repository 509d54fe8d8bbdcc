import type { SessionServices } from '../channel/host.ts';
import type { Vhost } from '../topology/vhost.ts';
import type { Traffic } from '../model/message-counts.ts';
import type { Identity } from '../model/clients.ts';

/** A user's session in one virtual host, with or without a connection. */
export abstract class SessionBase implements SessionServices {
  readonly broker: SessionServices['broker'];
  readonly grants: SessionServices['grants'];
  readonly clients: SessionServices['clients'];
  readonly events: SessionServices['events'];
  readonly placement: SessionServices['placement'];
  readonly clock: SessionServices['clock'];
  readonly ids: SessionServices['ids'];
  readonly config: SessionServices['config'];
  readonly topology: SessionServices['topology'];
  readonly replies: SessionServices['replies'];
  readonly access: SessionServices['access'];
  readonly limits: SessionServices['limits'];
  readonly delays: SessionServices['delays'];
  readonly lifetimes: SessionServices['lifetimes'];
  readonly remoteUses: SessionServices['remoteUses'];
  readonly reports: SessionServices['reports'];
  readonly openSender: SessionServices['openSender'];
  readonly fanOuts: SessionServices['fanOuts'];
  readonly vhost: Vhost;
  readonly identity: Identity;
  readonly traffic: Traffic;
  readonly isAmqp10: boolean;

  constructor(services: SessionServices, vhost: Vhost, identity: Identity, isAmqp10 = false) {
    this.isAmqp10 = isAmqp10;
    this.broker = services.broker;
    this.grants = services.grants;
    this.clients = services.clients;
    this.events = services.events;
    this.placement = services.placement;
    this.clock = services.clock;
    this.ids = services.ids;
    this.config = services.config;
    this.topology = services.topology;
    this.replies = services.replies;
    this.access = services.access;
    this.limits = services.limits;
    this.delays = services.delays;
    this.lifetimes = services.lifetimes;
    this.remoteUses = services.remoteUses;
    this.reports = services.reports;
    this.openSender = services.openSender;
    this.fanOuts = services.fanOuts;
    this.vhost = vhost;
    this.identity = identity;
    this.traffic = services.topology.traffic[isAmqp10 ? 'amqp10' : 'amqp091'];
  }
}
