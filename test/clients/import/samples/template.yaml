Transform: AWS::Serverless-2016-10-31
Parameters:
  Env: { Type: String, Default: test }
  Teams: { Type: CommaDelimitedList, Default: 'sales, support' }
Mappings:
  ByEnv:
    test: { Timeout: 15 }
    live: { Timeout: 300 }
Conditions:
  IsLive: !Equals [!Ref Env, live]
  IsTest: !Not [!Condition IsLive]
Resources:
  Tickets:
    Type: AWS::SQS::Queue
    Properties:
      QueueName: !Sub '${Env}-tickets-${AWS::Region}'
      VisibilityTimeout: !FindInMap [ByEnv, !Ref Env, Timeout]
      DelaySeconds: !If [IsLive, 10, !Ref 'AWS::NoValue']
      KmsMasterKeyId: !Ref Key
      RedrivePolicy:
        deadLetterTargetArn: !GetAtt Failed.Arn
        maxReceiveCount: 3
      Tags:
        - { Key: team, Value: !Select [1, !Ref Teams] }
        - { Key: version, Value: 1.10 }
  Failed:
    Type: AWS::SQS::Queue
  Steps:
    Type: AWS::SQS::Queue
    Condition: IsTest
    Properties: { FifoQueue: true }
  Pager:
    Type: AWS::SQS::Queue
    Condition: IsLive
  News:
    Type: AWS::SNS::Topic
    Properties:
      TopicName: !Join ['-', [!Ref Env, news]]
      Subscription:
        - { Protocol: sqs, Endpoint: !GetAtt Failed.Arn }
        - { Protocol: email, Endpoint: ops@example.org }
  UrgentTickets:
    Type: AWS::SNS::Subscription
    Properties:
      TopicArn: !Ref News
      Protocol: sqs
      Endpoint:
        Fn::GetAtt: [Tickets, Arn]
      RawMessageDelivery: 'true'
      FilterPolicy:
        ticket:
          priority: [{ numeric: ['>', 3] }]
      FilterPolicyScope: MessageBody
  Worker:
    Type: AWS::Serverless::Function
    Properties:
      Events:
        FromTickets:
          Type: SQS
          Properties:
            Queue: !GetAtt Tickets.Arn
            BatchSize: 4
            FunctionResponseTypes: [ReportBatchItemFailures]
  Key:
    Type: AWS::KMS::Key
