service: mail
provider:
  name: aws
  stage: ${opt:stage, 'dev'}
custom:
  prefix: ${self:service}-${self:provider.stage}
  timeouts: { dev: 20, prod: 120 }
  secret: ${ssm:/mail/secret}
functions:
  send-mail:
    handler: send.handler
    events:
      - sqs:
          arn: !GetAtt Outbox.Arn
          batchSize: 2
          filterPatterns:
            - body: { kind: [letter] }
      - sns: bounces
resources:
  Resources:
    Outbox:
      Type: AWS::SQS::Queue
      Properties:
        QueueName: ${self:custom.prefix}-${env:OUTBOX, "outbox"}
        VisibilityTimeout: ${self:custom.timeouts.${sls:stage}, 5}
