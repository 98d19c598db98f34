// A member of a group with kafkajs: see groups.py for what it prints.
//
//     member_kafkajs.js FOLDER BOOTSTRAP GROUP TOPIC ASSIGNOR [INSTANCE]      FOLDER has the package
'use strict'

const path = require('path')

const [folder, bootstrap, groupId, topic] = process.argv.slice(2)
const { Kafka, logLevel } = require(path.join(folder, 'node_modules', 'kafkajs'))

async function main() {
  const kafka = new Kafka({ clientId: 'kafkajs', brokers: bootstrap.split(','), logLevel: logLevel.NOTHING })
  // It sends heartbeats only between its fetches, which by default wait for five seconds.
  const consumer = kafka.consumer({
    groupId, sessionTimeout: Number(process.env.SESSION_MS), heartbeatInterval: 500, metadataMaxAge: 1000,
    maxWaitTimeInMs: 500,
  })
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
    const parts = Object.entries(payload.memberAssignment)
      .flatMap(([name, numbers]) => numbers.map((number) => `${name}/${number}`))
    console.log('A', parts.sort().join(' '))
  })
  process.on('SIGTERM', async () => {
    await consumer.disconnect()
    process.exit(0)
  })
  await consumer.connect()
  await consumer.subscribe({ topics: [topic.startsWith('^') ? new RegExp(topic) : topic], fromBeginning: true })
  await consumer.run({
    eachBatchAutoResolve: false,
    autoCommit: false,
    eachBatch: async ({ batch, heartbeat, resolveOffset }) => {
      for (const message of batch.messages) {
        console.log('R', message.value.toString())
      }
      await consumer.commitOffsets([{
        topic: batch.topic, partition: batch.partition, offset: (BigInt(batch.lastOffset()) + 1n).toString(),
      }])
      resolveOffset(batch.lastOffset()) // or it reads the batch again
      await heartbeat()
    },
  })
}

main()
