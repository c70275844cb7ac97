"""Shadows and jobs with PyPI's `awsiotsdk`, over MQTT 3.1.1 and TLS with a certificate.

The one argument is a JSON object of options.
"""

import base64
import json
import queue
import sys
import urllib.request

from awscrt import mqtt, mqtt_request_response
from awsiot import (ServiceStreamOptions, V2ServiceException, iotjobs, iotshadow,
                    mqtt_connection_builder)

OPTIONS = json.loads(sys.argv[1])
THING = {"thing_name": OPTIONS["name"]}
TIMEOUT = 60


def post(path, body):
    key = base64.b64encode(OPTIONS["key"].encode()).decode()
    request = urllib.request.Request(OPTIONS["api"] + path, json.dumps(body).encode(),
                                     {"Authorization": f"Basic {key}"})
    urllib.request.urlopen(request, timeout=TIMEOUT).close()


class Stream:
    """Collects the events of a stream, which ends when this object does."""

    def __init__(self, create, request):
        self.events, statuses = queue.Queue(), queue.Queue()
        self.stream = create(request, ServiceStreamOptions(self.events.put, statuses.put))
        self.stream.open()
        established = mqtt_request_response.SubscriptionStatusEventType.SUBSCRIPTION_ESTABLISHED
        assert statuses.get(timeout=TIMEOUT).type == established

    def next(self):
        return self.events.get(timeout=TIMEOUT)


def refusal_of(answer):
    error = answer.exception(TIMEOUT)
    assert isinstance(error, V2ServiceException) and error.modeled_error, error
    return error.modeled_error


def use_shadows(shadows):
    def update(**fields):
        return shadows.update_shadow(iotshadow.UpdateShadowRequest(
            **THING, state=iotshadow.ShadowState(reported={"volume": 1}), **fields))

    def get():
        return shadows.get_shadow(iotshadow.GetShadowRequest(**THING))

    deltas = Stream(shadows.create_shadow_delta_updated_stream,
                    iotshadow.ShadowDeltaUpdatedSubscriptionRequest(**THING))
    documents = Stream(shadows.create_shadow_updated_stream,
                       iotshadow.ShadowUpdatedSubscriptionRequest(**THING))
    assert refusal_of(get()).code == 404
    accepted = update().result(TIMEOUT)
    assert (accepted.state.reported, accepted.version) == ({"volume": 1}, 1), accepted
    assert documents.next().current.state.reported == {"volume": 1}
    post(f"/devices/{OPTIONS['name']}/shadow", {"state": {"desired": {"volume": 7}}})
    assert deltas.next().state == {"volume": 7}
    assert get().result(TIMEOUT).state.delta == {"volume": 7}
    assert refusal_of(update(version=1)).code == 409
    deleted = shadows.delete_shadow(iotshadow.DeleteShadowRequest(**THING))
    assert deleted.result(TIMEOUT).version == 2

    named = {**THING, "shadow_name": "printer"}
    shadows.update_named_shadow(iotshadow.UpdateNamedShadowRequest(
        **named, state=iotshadow.ShadowState(desired={"paper": "A4"}))).result(TIMEOUT)
    found = shadows.get_named_shadow(iotshadow.GetNamedShadowRequest(**named))
    assert found.result(TIMEOUT).state.delta == {"paper": "A4"}


def use_jobs(jobs):
    def start_next():
        request = iotjobs.StartNextPendingJobExecutionRequest(**THING)
        return jobs.start_next_pending_job_execution(request).result(TIMEOUT).execution

    def finish(version):
        return jobs.update_job_execution(iotjobs.UpdateJobExecutionRequest(
            **job, status=iotjobs.JobStatus.SUCCEEDED, expected_version=version,
            status_details={"step": "done"}, include_job_execution_state=True))

    changes = Stream(jobs.create_next_job_execution_changed_stream,
                     iotjobs.NextJobExecutionChangedSubscriptionRequest(**THING))
    assert start_next() is None
    job, document = {**THING, "job_id": "python"}, {"operation": "install", "version": "2.4"}
    post("/jobs", {"id": job["job_id"], "target": {"devices": [OPTIONS["name"]]},
                   "document": document})
    assert changes.next().execution.job_document == document
    pending = jobs.get_pending_job_executions(iotjobs.GetPendingJobExecutionsRequest(**THING))
    assert [x.job_id for x in pending.result(TIMEOUT).queued_jobs] == [job["job_id"]]
    execution = start_next()
    assert (execution.status, execution.version_number) == ("IN_PROGRESS", 2), execution
    described = jobs.describe_job_execution(iotjobs.DescribeJobExecutionRequest(**job))
    assert described.result(TIMEOUT).execution.started_at == execution.started_at
    assert refusal_of(finish(1)).code == "VersionMismatch"
    assert finish(2).result(TIMEOUT).execution_state.status == "SUCCEEDED"
    assert changes.next().execution is None


def main():
    connection = mqtt_connection_builder.mtls_from_path(
        endpoint="localhost", port=OPTIONS["port"], client_id=OPTIONS["name"],
        cert_filepath=OPTIONS["certPath"], pri_key_filepath=OPTIONS["keyPath"],
        ca_filepath=OPTIONS["caPath"], keep_alive_secs=300,
        will=mqtt.Will(f"$aws/things/{OPTIONS['name']}/shadow/update", mqtt.QoS.AT_LEAST_ONCE,
                       b'{"state": {"reported": {"connected": false}}}', False))
    connection.connect().result(TIMEOUT)
    limits = mqtt_request_response.ClientOptions(
        max_request_response_subscriptions=20, max_streaming_subscriptions=4,
        operation_timeout_in_seconds=TIMEOUT)
    use_shadows(iotshadow.IotShadowClientV2(connection, limits))
    use_jobs(iotjobs.IotJobsClientV2(connection, limits))
    connection.disconnect().result(TIMEOUT)
    print("passed")


if __name__ == "__main__":
    main()
