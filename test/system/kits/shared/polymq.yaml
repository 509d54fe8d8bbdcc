connectors:
  aws:
    queues:
      - name: orders
        attributes:
          Policy:
            Statement:
              - Effect: Allow
                Principal: { Service: sns.amazonaws.com }
                Action: sqs:SendMessage
                Resource: '*'
    topics: [{ name: news, subscriptions: [{ queue: orders }] }]
  amqp:
    queues: [jobs]
