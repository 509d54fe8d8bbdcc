/** Server configuration that lets a client without credentials read every server's `/varz` through NATS. */
export const IMPORTED_VARZ = `
accounts {
  SYS { exports: [{ service: "$SYS.REQ.SERVER.PING.VARZ", response_type: stream }] }
  APP {
    jetstream: enabled
    users: [{ user: app, password: app }]
    imports: [{ service: { account: SYS, subject: "$SYS.REQ.SERVER.PING.VARZ" }, to: "polymq.bus.nats.varz" }]
  }
}
system_account: SYS
no_auth_user: app
`;
