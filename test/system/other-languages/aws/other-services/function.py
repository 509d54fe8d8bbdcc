"""A function as it is deployed behind an Eventarc trigger."""
import base64

import functions_framework


@functions_framework.cloud_event
def on_order(event):
    print("event", event["type"], event["source"], base64.b64decode(event.data["message"]["data"]).decode(), flush=True)
