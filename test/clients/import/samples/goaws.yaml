Local:
  Host: localhost
  Port: 4200
  AccountId: '100010001000'
  QueueAttributeDefaults:
    VisibilityTimeout: 12
  Queues:
    - Name: jobs
      VisibilityTimeout: 40
      RedrivePolicy: '{"maxReceiveCount": "3", "deadLetterTargetArn": "arn:aws:sqs:local:100010001000:jobs-failed"}'
    - Name: jobs-failed
  Topics:
    - Name: alerts
      Subscriptions:
        - QueueName: jobs
          Raw: true
          FilterPolicy: '{"level": ["high"]}'
        - QueueName: audit
Staging:
  Queues:
    - Name: staged
