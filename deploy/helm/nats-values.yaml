# Values for NATS's own Helm chart, with the settings of `polymq cluster init`. They are for new servers, in a release named nats.
# The Secret polymq-nats must have NATS_USER (polymq), NATS_PASSWORD and ROUTE_PASSWORD. Passwords are letters and digits, and begin with a letter.
config:
  cluster:
    enabled: true
    replicas: 3
    merge:
      ping_interval: 1s
      ping_max: 3
      authorization: { user: route, password: << $ROUTE_PASSWORD >> }
      routes: << $SERVER_ROUTES >>
  jetstream:
    enabled: true
    # Keep maxSize below the size of the volume, and max_file below at three times maxSize.
    fileStore: { maxSize: 8Gi, pvc: { size: 10Gi } }
    merge: { sync_interval: always }
  merge:
    ping_interval: 2s
    ping_max: 4
    accounts:
      $SYS:
        exports: [{ service: $SYS.REQ.SERVER.PING.VARZ, response_type: stream, accounts: [POLYMQ] }]
      POLYMQ:
        users: [{ user: polymq, password: << $NATS_PASSWORD >> }]
        jetstream: { max_file: << 24GB >> }
        # One import for each cluster on these servers. Its subject begins with that cluster's NATS_NAME.
        imports:
          - { service: { account: $SYS, subject: $SYS.REQ.SERVER.PING.VARZ }, to: polymq.bus.nats.varz }

container:
  env:
    GOGC: '25'
    NATS_PASSWORD: { valueFrom: { secretKeyRef: { name: polymq-nats, key: NATS_PASSWORD } } }
    ROUTE_PASSWORD: { valueFrom: { secretKeyRef: { name: polymq-nats, key: ROUTE_PASSWORD } } }
    # NATS expands no variable inside a URL, so Kubernetes does.
    SERVER_ROUTES: >-
      ["nats://route:$(ROUTE_PASSWORD)@nats-0.nats-headless:6222",
      "nats://route:$(ROUTE_PASSWORD)@nats-1.nats-headless:6222",
      "nats://route:$(ROUTE_PASSWORD)@nats-2.nats-headless:6222"]
  # Without a CPU request, busy neighbours can starve NATS until the brokers lose their leases.
  resources: { requests: { cpu: 500m, memory: 512Mi } }
  merge:
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }

podTemplate:
  merge:
    spec:
      securityContext:
        { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }

# A change of the configuration restarts the servers one at a time, so neither of these is needed.
reloader: { enabled: false }
natsBox: { enabled: false }
