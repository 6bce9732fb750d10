// Prints what Sequelize or Kysely, with their defaults, read from the database at a URL.
const { Sequelize, DataTypes, Op, Transaction } = require('sequelize')
const { Kysely, PostgresDialect } = require('kysely')
const { jsonArrayFrom, jsonObjectFrom } = require('kysely/helpers/postgres')
const { Pool } = require('pg')

const [client, url] = process.argv.slice(2)

// The members of a JSON object have no order.
const sorted = (_, value) => value?.constructor === Object ? Object.fromEntries(Object.entries(value).sort()) : value
const print = value => console.log(JSON.stringify(value, sorted))

async function sequelize () {
  const db = new Sequelize(url, { logging: false })
  const define = (name, columns) => db.define(name, columns, { tableName: name, timestamps: false })
  const Spent = define('spent', {
    customer: { type: DataTypes.INTEGER, primaryKey: true }, name: DataTypes.STRING, total: DataTypes.DECIMAL, last: DataTypes.DATE
  })
  const Order = define('orders', { total: DataTypes.DECIMAL, at: DataTypes.DATE, state: DataTypes.STRING })
  Spent.hasMany(Order, { foreignKey: 'customer' })
  await db.authenticate()
  for (const id of [1, 2, 3, -1]) print(await Spent.findByPk(id))
  print(await Spent.findAndCountAll({ where: { total: { [Op.gt]: 10 } }, order: [['customer', 'DESC']], limit: 3, offset: 2 }))
  print(await Spent.findAll({ where: { customer: [4, 5, 6] }, include: Order, order: ['customer', [Order, 'id']], limit: 2 }))
  print(await Order.findAll({ where: { at: { [Op.lt]: new Date('2026-01-01T03:00Z') }, state: 'paid' }, order: ['id'] }))
  for (const isolationLevel of [undefined, Transaction.ISOLATION_LEVELS.SERIALIZABLE]) {
    print(await db.transaction({ isolationLevel }, transaction => Spent.max('total', { transaction })))
  }
  await db.close()
}

async function kysely () {
  const db = new Kysely({ dialect: new PostgresDialect({ pool: new Pool({ connectionString: url }) }) })
  for (const after of [0, 3, 6]) {
    print(await db.selectFrom('spent').selectAll().select(it => [
      jsonArrayFrom(it.selectFrom('orders').select(['id', 'total', 'at']).whereRef('orders.customer', '=', 'spent.customer')
        .orderBy('id', 'desc').limit(3)).as('orders'),
      jsonObjectFrom(it.selectFrom('customers').select(['id', 'name']).whereRef('id', '=', 'spent.customer')).as('owner')
    ]).where('customer', '>', after).orderBy('customer').limit(3).execute())
  }
  print(await db.transaction().setIsolationLevel('repeatable read').execute(
    it => it.selectFrom('spent').select('total').where('name', 'in', ['c7', 'C8']).orderBy('customer').execute()))
  print((await db.introspection.getTables()).find(it => it.name === 'orders').columns.map(it => it.name))
  await db.destroy()
}

({ sequelize, kysely })[client]()
