"""sql_tools.py URL: reads the schema shop with asyncpg, psycopg 3 and SQLAlchemy, and prints what they get.
PostgreSQL and the SQL port must print the same."""
import asyncio
import datetime
import importlib.util
import sys

import asyncpg
import sqlalchemy

url = sys.argv[1]
has_psycopg = importlib.util.find_spec("psycopg") is not None


async def use_asyncpg():
    async with asyncpg.create_pool(url, min_size=1, max_size=1, server_settings={"search_path": "shop"}) as pool:
        # The driver looks up an array type in the catalog, with a recursive query.
        print(await pool.fetch("SELECT id, sizes, price FROM items WHERE id = ANY($1::int[]) ORDER BY id", [1, 2]))
        print(await pool.fetchval("SELECT $1::date[]", [datetime.date(2024, 1, 31)]))
        print(await pool.fetchrow(
            "SELECT relname, relkind, oid::regclass::text FROM pg_class WHERE oid = $1::text::regclass", "items"))
        async with pool.acquire() as connection, connection.transaction(isolation="repeatable_read", readonly=True):
            async with connection.transaction():
                print([row["id"] async for row in connection.cursor("SELECT id FROM items ORDER BY id", prefetch=1)])


def use_psycopg():
    import psycopg
    from psycopg.types import TypeInfo

    with psycopg.connect(url) as connection:
        print(connection.execute("SELECT name, price FROM shop.items WHERE id = %s", [1], binary=True).fetchall())
        for name in ["text", "integer", "hstore"]:
            info = TypeInfo.fetch(connection, name)
            print(info and (info.name, info.oid, info.array_oid, info.regtype))
        with connection.transaction():
            connection.execute("SET LOCAL application_name = 'outer'")
            with connection.transaction(force_rollback=True):
                connection.execute("SELECT set_config('application_name', 'inner', false)")
                print(connection.execute("SHOW application_name").fetchone())
            print(connection.execute("SHOW application_name").fetchone())
        with connection.cursor("items") as cursor:
            cursor.execute("SELECT id FROM shop.items ORDER BY id")
            print(cursor.fetchone(), cursor.fetchall())


def use_sqlalchemy(driver):
    engine = sqlalchemy.create_engine(url.replace("postgresql:", f"postgresql+{driver}:"))
    inspector = sqlalchemy.inspect(engine)
    print("shop" in inspector.get_schema_names(), sorted(inspector.get_table_names("shop")))
    print("cheap" in inspector.get_view_names("shop"), inspector.has_table("absent", "shop"))
    metadata = sqlalchemy.MetaData()
    metadata.reflect(engine, schema="shop", views=True)
    for name, table in sorted(metadata.tables.items()):
        print(name, [(column.name, repr(column.type), column.nullable) for column in table.columns])
        if name in ("shop.items", "shop.lines"):
            print(table.primary_key.name, inspector.get_pk_constraint(table.name, "shop")["constrained_columns"])
            print(table.indexes, table.foreign_keys)
    items = metadata.tables["shop.items"]
    with engine.connect() as connection:
        print(connection.execute(sqlalchemy.select(items.c.name).where(items.c.price > 3)).fetchall())


asyncio.run(use_asyncpg())
use_sqlalchemy("psycopg2")
if has_psycopg:
    use_psycopg()
if has_psycopg and not sqlalchemy.__version__.startswith("1."):
    use_sqlalchemy("psycopg")
