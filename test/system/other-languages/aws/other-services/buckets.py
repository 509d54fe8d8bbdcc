"""An init script that uses moto's S3 through Polymq, and prints the events that reach a queue."""
import io
import json
import os
from urllib.parse import urlsplit

import boto3
import requests
from boto3.s3.transfer import TransferConfig
from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.config import Config
from botocore.exceptions import ClientError

ENDPOINT = os.environ["AWS_ENDPOINT_URL"]
MIB = 1024 * 1024
http = requests.Session()
http.trust_env = False
config = Config(proxies={})
s3 = boto3.client("s3", endpoint_url=ENDPOINT, config=config)
sqs = boto3.client("sqs", endpoint_url=ENDPOINT, config=config)


def signed_put(path, host, body, headers):
    request = AWSRequest("PUT", f"http://{host}{path}", data=body, headers=headers)
    S3SigV4Auth(boto3.Session().get_credentials(), "s3", "us-east-1").add_auth(request)
    sent = {**request.headers, **headers, "Host": host}
    http.put(ENDPOINT + path, data=body, headers=sent).raise_for_status()


queue = sqs.create_queue(QueueName="uploads")["QueueUrl"]
arn = sqs.get_queue_attributes(QueueUrl=queue, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"]
wanted = {"QueueConfigurations": [{"Id": "all", "QueueArn": arn, "Events": ["s3:ObjectCreated:*", "s3:ObjectRemoved:*"]}]}
try:
    s3.put_bucket_notification_configuration(Bucket="pictures", NotificationConfiguration=wanted)
except ClientError as error:
    print("seen", error.response["Error"]["Code"])
s3.create_bucket(Bucket="pictures")
s3.put_bucket_notification_configuration(Bucket="pictures", NotificationConfiguration=wanted)
stored = s3.get_bucket_notification_configuration(Bucket="pictures")
assert stored["QueueConfigurations"] == wanted["QueueConfigurations"], stored

large = os.urandom(12 * MIB)
s3.put_object(Bucket="pictures", Key="a b+é", Body=io.BytesIO(large))
s3.copy_object(Bucket="pictures", Key="copy (1)", CopySource={"Bucket": "pictures", "Key": "a b+é"})
s3.upload_fileobj(io.BytesIO(large), "pictures", "parts", Config=TransferConfig(multipart_threshold=5 * MIB))
assert s3.get_object(Bucket="pictures", Key="parts")["Body"].read() == large

http.put(s3.generate_presigned_url("put_object", {"Bucket": "pictures", "Key": "signed"}), data=b"12345").raise_for_status()
form = s3.generate_presigned_post("pictures", "form/${filename}")
http.post(form["url"], data=form["fields"], files={"file": ("a.txt", b"123")}).raise_for_status()
host = urlsplit(ENDPOINT).netloc
chunked = {
    "Content-Encoding": "aws-chunked",
    "X-Amz-Content-SHA256": "STREAMING-UNSIGNED-PAYLOAD-TRAILER",
    "X-Amz-Decoded-Content-Length": "2",
}
signed_put("/pictures/chunked", host, b"2\r\nhi\r\n0\r\n\r\n", chunked)
signed_put("/hosted", "pictures.s3.localhost.localstack.cloud:4566", b"1", {})
for key, body in {"chunked": b"hi", "hosted": b"1", "form/a.txt": b"123"}.items():
    assert s3.get_object(Bucket="pictures", Key=key)["Body"].read() == body, key

s3.delete_objects(Bucket="pictures", Delete={"Objects": [{"Key": "parts"}, {"Key": "signed"}], "Quiet": True})
s3.put_bucket_versioning(Bucket="pictures", VersioningConfiguration={"Status": "Enabled"})
s3.delete_object(Bucket="pictures", Key="hosted")

while messages := sqs.receive_message(QueueUrl=queue, MaxNumberOfMessages=10, VisibilityTimeout=600).get("Messages"):
    for message in messages:
        body = json.loads(message["Body"])
        if "Records" not in body:
            print("seen", body["Event"])
        for record in body.get("Records", []):
            about = record["s3"]["object"]
            print("seen", record["eventName"], about["key"], about.get("size"), len(about.get("eTag", "")))
