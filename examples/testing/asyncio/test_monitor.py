import asyncio

import pytest

import monitor

# A wait returns as soon as it is met, so a long limit costs nothing.
TIMEOUT = 30


@pytest.fixture(scope="session", autouse=True)
async def application(polymq_session):
    task = asyncio.create_task(monitor.run(polymq_session.env["MQTT_URL"]))
    await polymq_session.aio.wait_for_consumer("mqtt.freezers/kitchen")
    yield
    task.cancel()
    await asyncio.wait([task])


async def report(polymq, *readings):
    async with monitor.connect(polymq.env["MQTT_URL"]) as sensor:
        for reading in readings:
            await sensor.publish("freezers/kitchen", reading, qos=1)


async def first_alarm(polymq):
    # Nobody subscribes to the alarms here, so they are published but never arrive.
    message = await polymq.aio.wait_for_message("mqtt.alarms", event="published", timeout=TIMEOUT)
    return message.json


async def test_raises_an_alarm(polymq):
    await report(polymq, -4)

    assert await first_alarm(polymq) == {"freezer": "kitchen", "celsius": -4}


async def test_ignores_a_cold_freezer(polymq):
    # Readings are handled in order, so the alarm for the second shows that the first is done.
    await report(polymq, -15, -14)

    assert (await first_alarm(polymq))["celsius"] == -14


async def test_survives_an_unreadable_temperature(polymq):
    await report(polymq, "low battery", 2)

    assert (await first_alarm(polymq))["celsius"] == 2


async def test_subscribes_again_after_an_outage(polymq):
    await polymq.aio.start_outage("refuse")
    await polymq.aio.end_outage()
    await polymq.aio.wait_for_consumer("mqtt.freezers/kitchen")
    await report(polymq, 5)

    assert (await first_alarm(polymq))["celsius"] == 5
