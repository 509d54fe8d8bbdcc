"""Prints what Paho receives. Arguments: the ports of MQTT and of MQTT over WebSocket."""
import json
import queue
import sys

import paho.mqtt.client as mqtt
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties


class Client:
    def __init__(self, name, version, transport, port, will=None):
        self.events = queue.Queue()
        self.messages = queue.Queue()
        options = {} if version == 5 else {"clean_session": False}
        self.paho = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2, name, protocol=version, transport=transport, **options)
        self.paho.on_connect = lambda _client, _data, flags, *_: self.events.put(flags.session_present)
        self.paho.on_subscribe = lambda *_: self.events.put(None)
        self.paho.on_message = lambda _client, _data, message: self.messages.put(message)
        if will is not None:
            self.paho.will_set(will, "gone", qos=1)
        properties = Properties(PacketTypes.CONNECT)
        properties.SessionExpiryInterval = 3600
        self.paho.connect("127.0.0.1", port, **({"clean_start": False, "properties": properties} if version == 5 else {}))
        self.paho.loop_start()
        self.is_resumed = self.events.get()

    def subscribe(self, topic):
        self.paho.subscribe(topic, qos=2)
        self.events.get()

    def publish(self, *args, **options):
        self.paho.publish(*args, **options).wait_for_publish()

    def receive(self):
        message = self.messages.get()
        return [message.payload.decode(), message.qos, bool(message.retain)]

    def close(self):
        self.paho.disconnect()
        self.paho.loop_stop()


def scenario(version, transport, port):
    root = f"{transport}{version}"
    connect = lambda name, **options: Client(f"{root}-{name}", version, transport, port, **options)
    reader, writer = connect("reader"), connect("writer", will=f"{root}/will")
    reader.subscribe(f"{root}/#")
    reader.close()
    writer.publish(f"{root}/a.b//c", "while away", qos=2)
    writer.publish(f"kept/{root}", "grüße", qos=1, retain=True)
    reader = connect("reader")
    seen = [reader.is_resumed, reader.receive()]
    reader.subscribe(f"+/{root}")
    seen.append(reader.receive())
    writer.publish(f"{root}/live", "live", qos=0)
    seen.append(reader.receive())
    # A DISCONNECT with this reason asks for the will. MQTT 3.1.1 has none, so a packet of a forbidden type ends the connection.
    writer.paho.reconnect_delay_set(3600, 3600)
    writer.paho.socket().send(b"\xe0\x01\x04" if version == 5 else b"\x00\x00")
    seen.append(reader.receive())
    reader.close()
    return seen


ports = {"tcp": int(sys.argv[1]), "websockets": int(sys.argv[2])}
print(json.dumps([scenario(version, transport, port) for version in (4, 5) for transport, port in ports.items()]))
