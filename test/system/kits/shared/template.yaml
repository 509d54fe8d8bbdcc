Resources:
  Imported:
    Type: AWS::SQS::Queue
    Properties: { QueueName: imported }
