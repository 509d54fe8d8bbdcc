connectors:
  aws:
    queues: [orders]
    topics: [{ name: news, subscriptions: [{ queue: orders }] }]
  amqp:
    queues: [jobs]
