// Prints the values of some topics until it is killed, with a client's defaults and no added codec.
// Arguments: CLIENT BOOTSTRAP TOPIC...
const [client, bootstrap, ...topics] = process.argv.slice(2)
const print = ({ value }) => console.log(value?.toString() ?? 'null')

if (client === 'kafkajs') {
  const { Kafka } = (await import('kafkajs')).default
  const consumer = new Kafka({ brokers: [bootstrap] }).consumer({ groupId: client })
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    console.error(payload.error)
    if (!payload.restart) process.exit(1)
  })
  await consumer.connect()
  await consumer.subscribe({ topics, fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => print(message) })
} else {
  const { Consumer } = await import('@platformatic/kafka')
  const consumer = new Consumer({ clientId: client, groupId: client, bootstrapBrokers: [bootstrap] })
  for await (const message of await consumer.consume({ topics, mode: 'earliest' })) print(message)
}
