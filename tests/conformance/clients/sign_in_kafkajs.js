// Signs in with kafkajs: see sign_in.py for what it prints.
//
//     sign_in_kafkajs.js FOLDER BOOTSTRAP MECHANISM USER PASSWORD      FOLDER has the package
'use strict'

const fs = require('fs')
const path = require('path')

const [folder, bootstrap, mechanism, username, password] = process.argv.slice(2)
const { Kafka, logLevel } = require(path.join(folder, 'node_modules', 'kafkajs'))

async function oauthBearerProvider() {
  const response = await fetch(password, { method: 'POST', body: 'grant_type=client_credentials' })
  return { value: (await response.json()).access_token, extensions: { trace: '1' } }
}

async function main() {
  const kafka = new Kafka({
    brokers: bootstrap.split(','),
    logLevel: logLevel.NOTHING,
    retry: { retries: mechanism === 'OAUTHBEARER' ? 0 : 5 }, // a refused token looks like a lost connection
    ssl: process.env.AUTHORITY ? { ca: [fs.readFileSync(process.env.AUTHORITY)] } : false,
    sasl: { mechanism: mechanism.toLowerCase(), username, password, oauthBearerProvider },
    reauthenticationThreshold: 2000, // the default is longer than the tests' short tokens last
  })
  const producer = kafka.producer()
  try {
    await producer.connect()
    const end = Date.now() + 1000 * Number(process.env.WRITE_SECONDS || 0)
    do {
      await producer.send({ topic: 'signed-in', messages: [{ value: 'x' }] })
      await new Promise((resolve) => setTimeout(resolve, 100))
    } while (Date.now() < end)
    console.log('in')
  } catch (error) {
    console.log('refused', error.message)
  }
  await producer.disconnect()
}

main()
