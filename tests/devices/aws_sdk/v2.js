// Shadows and jobs with `aws-iot-device-sdk-v2`, over MQTT 5.0 and plain TCP.
'use strict';

const assert = require('node:assert/strict');
const { once } = require('node:events');
const { iotjobs, iotshadow, mqtt5 } = require('aws-iot-device-sdk-v2');
const { api, createJob, executionWith, options, queueOf, run } = require('./support');

const thingName = options.name;
const limits = {
  maxRequestResponseSubscriptions: 20, maxStreamingSubscriptions: 4, operationTimeoutInSeconds: 60,
};
const SUBSCRIPTION_ESTABLISHED = 0;

/** Opens a stream. The result waits for its next message. */
async function open(stream) {
  const next = queueOf(stream, 'incomingPublish');
  const status = once(stream, 'subscriptionStatus');
  stream.open();
  assert.equal((await status)[0].type, SUBSCRIPTION_ESTABLISHED);
  return async () => (await next())[0].message;
}

/** Returns the document with which the broker rejects a request. */
function refusalOf(request) {
  return request.then(
    (answer) => assert.fail(`accepted: ${JSON.stringify(answer)}`),
    (error) => error.modeledError ?? assert.fail(error));
}

async function useShadows(shadows) {
  const nextDelta = await open(shadows.createShadowDeltaUpdatedStream({ thingName }));
  const nextDocuments = await open(shadows.createShadowUpdatedStream({ thingName }));
  assert.equal((await refusalOf(shadows.getShadow({ thingName }))).code, 404);

  const state = { reported: { volume: 1 } };
  const accepted = await shadows.updateShadow({ thingName, state });
  assert.deepEqual([accepted.state, accepted.version], [state, 1]);
  assert.equal(accepted.metadata.reported.volume.timestamp, accepted.timestamp);
  assert.deepEqual((await nextDocuments()).current.state, state);
  await api('POST', `/devices/${thingName}/shadow`, { state: { desired: { volume: 7 } } });
  assert.deepEqual((await nextDelta()).state, { volume: 7 });
  assert.deepEqual((await shadows.getShadow({ thingName })).state.delta, { volume: 7 });
  assert.equal((await refusalOf(shadows.updateShadow({ thingName, state, version: 1 }))).code, 409);
  assert.equal((await shadows.deleteShadow({ thingName })).version, 2);

  const named = { thingName, shadowName: 'printer' };
  const nextNamedDelta = await open(shadows.createNamedShadowDeltaUpdatedStream(named));
  await shadows.updateNamedShadow({ ...named, state: { desired: { paper: 'A4' } } });
  assert.deepEqual((await nextNamedDelta()).state, { paper: 'A4' });
  assert.equal((await shadows.getNamedShadow({ ...named })).version, 1);
  await shadows.deleteNamedShadow({ ...named });
  assert.equal((await refusalOf(shadows.getNamedShadow({ ...named }))).code, 404);
}

async function useJobs(jobs) {
  const nextList = await open(jobs.createJobExecutionsChangedStream({ thingName }));
  const nextChange = await open(jobs.createNextJobExecutionChangedStream({ thingName }));
  assert.equal((await jobs.startNextPendingJobExecution({ thingName })).execution, undefined);

  const job = { thingName, jobId: 'firmware' };
  const document = { operation: 'install', version: '2.4' };
  await createJob(job.jobId, document);
  assert.deepEqual((await nextChange()).execution.jobDocument, document);
  assert.equal((await nextList()).jobs.QUEUED[0].jobId, job.jobId);
  assert.equal((await jobs.getPendingJobExecutions({ thingName })).queuedJobs.length, 1);

  const { execution } = await jobs.startNextPendingJobExecution({ thingName });
  assert.deepEqual([execution.status, execution.versionNumber], ['IN_PROGRESS', 2]);
  assert.equal((await jobs.describeJobExecution({ ...job })).execution.thingName, thingName);
  const finish = (expectedVersion) => jobs.updateJobExecution({
    ...job, status: 'SUCCEEDED', expectedVersion, includeJobExecutionState: true,
  });
  assert.equal((await refusalOf(finish(1))).code, 'VersionMismatch');
  assert.equal((await finish(2)).executionState.status, 'SUCCEEDED');
  assert.equal((await refusalOf(finish(3))).code, 'InvalidStateTransition');
  assert.equal((await nextChange()).execution, undefined);
  await executionWith(job.jobId, 'SUCCEEDED');
}

run(async () => {
  const client = new mqtt5.Mqtt5Client({
    hostName: '127.0.0.1',
    port: options.port,
    connectProperties: {
      keepAliveIntervalSeconds: 300,
      clientId: thingName,
      username: thingName,
      password: Buffer.from(options.secret),
    },
  });
  client.on('connectionFailure', (event) => assert.fail(JSON.stringify(event)));
  const connected = once(client, 'connectionSuccess');
  client.start();
  await connected;

  const shadows = iotshadow.IotShadowClientv2.newFromMqtt5(client, limits);
  const jobs = iotjobs.IotJobsClientv2.newFromMqtt5(client, limits);
  await useShadows(shadows);
  await useJobs(jobs);

  shadows.close();
  jobs.close();
  const stopped = once(client, 'stopped');
  client.stop();
  await stopped;
  client.close();
});
